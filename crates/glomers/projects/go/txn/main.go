// Transactions: a node executes each transaction atomically, and replicates its writes in one message.
package main

import (
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

const interval = 50 * time.Millisecond

// The library exits at a message of more than 64 KiB, so a backlog is sent in parts.
const maxBatch = 500

// writes holds one transaction's writes. Count and Node form its Lamport timestamp.
type writes struct {
	Count  int         `json:"count"`
	Node   string      `json:"node"`
	Values map[int]int `json:"values"`
}

type register struct {
	count int
	node  string
	value int
}

type server struct {
	node      *maelstrom.Node
	mutex     sync.Mutex
	registers map[int]register
	latest    int
	// The writes of this node's own transactions, in order.
	own []writes
}

// apply merges a transaction's writes. The higher count wins, and the node ID breaks ties.
func (s *server) apply(writes writes) {
	s.latest = max(s.latest, writes.Count)
	for key, value := range writes.Values {
		known, ok := s.registers[key]
		if !ok || known.count < writes.Count || known.count == writes.Count && known.node < writes.Node {
			s.registers[key] = register{writes.Count, writes.Node, value}
		}
	}
}

func (s *server) txn(request maelstrom.Message) error {
	var body struct{ Txn [][3]any }
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	// The lock keeps transactions from interleaving.
	s.mutex.Lock()
	written := map[int]int{}
	for index, operation := range body.Txn {
		key := int(operation[1].(float64))
		if operation[0] == "w" {
			written[key] = int(operation[2].(float64))
		} else if value, ok := written[key]; ok {
			body.Txn[index][2] = value
		} else if known, ok := s.registers[key]; ok {
			body.Txn[index][2] = known.value
		}
	}
	if len(written) > 0 {
		writes := writes{s.latest + 1, s.node.ID(), written}
		s.apply(writes)
		s.own = append(s.own, writes)
	}
	s.mutex.Unlock()
	return s.node.Reply(request, map[string]any{"type": "txn_ok", "txn": body.Txn})
}

func (s *server) onReplicate(request maelstrom.Message) error {
	var body struct{ Writes []writes }
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	s.mutex.Lock()
	for _, writes := range body.Writes {
		s.apply(writes)
	}
	s.mutex.Unlock()
	return s.node.Reply(request, map[string]any{"type": "replicate_ok"})
}

// replicate sends a peer its unacknowledged writes, in an endless loop.
func (s *server) replicate(peer string) {
	acknowledged := 0
	for range time.Tick(interval) {
		s.mutex.Lock()
		writes := s.own[acknowledged:min(acknowledged+maxBatch, len(s.own))]
		s.mutex.Unlock()
		if len(writes) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, err := s.node.SyncRPC(ctx, peer, map[string]any{"type": "replicate", "writes": writes})
		cancel()
		if err == nil {
			acknowledged += len(writes)
		}
	}
}

func main() {
	node := maelstrom.NewNode()
	s := &server{node: node, registers: map[int]register{}}
	node.Handle("init", func(maelstrom.Message) error {
		for _, peer := range node.NodeIDs() {
			if peer != node.ID() {
				go s.replicate(peer)
			}
		}
		return nil
	})
	node.Handle("txn", s.txn)
	node.Handle("replicate", s.onReplicate)
	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
