// Broadcast: each node sends its own clients' values to every peer, and retries until they are acknowledged.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	// The batching interval. A longer interval means fewer messages and higher latency.
	interval := 50 * time.Millisecond
	if len(os.Args) > 1 {
		parsed, err := time.ParseDuration(os.Args[1] + "ms")
		if err != nil {
			log.Fatal(err)
		}
		interval = parsed
	}

	node := maelstrom.NewNode()
	var mutex sync.Mutex
	var own []int
	known := map[int]bool{}

	gossip := func(peer string) {
		acknowledged := 0
		for range time.Tick(interval) {
			mutex.Lock()
			values := own[acknowledged:]
			mutex.Unlock()
			if len(values) == 0 {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_, err := node.SyncRPC(ctx, peer, map[string]any{"type": "gossip", "values": values})
			cancel()
			// After an error, retry in the next round.
			if err == nil {
				acknowledged += len(values)
			}
		}
	}

	node.Handle("init", func(maelstrom.Message) error {
		for _, peer := range node.NodeIDs() {
			if peer != node.ID() {
				go gossip(peer)
			}
		}
		return nil
	})

	node.Handle("broadcast", func(request maelstrom.Message) error {
		var body struct{ Message int }
		if err := json.Unmarshal(request.Body, &body); err != nil {
			return err
		}
		mutex.Lock()
		own = append(own, body.Message)
		known[body.Message] = true
		show(map[string]any{"values": len(known)})
		mutex.Unlock()
		return node.Reply(request, map[string]any{"type": "broadcast_ok"})
	})

	node.Handle("read", func(request maelstrom.Message) error {
		messages := []int{}
		mutex.Lock()
		for message := range known {
			messages = append(messages, message)
		}
		mutex.Unlock()
		return node.Reply(request, map[string]any{"type": "read_ok", "messages": messages})
	})

	node.Handle("topology", func(request maelstrom.Message) error {
		return node.Reply(request, map[string]any{"type": "topology_ok"})
	})

	node.Handle("gossip", func(request maelstrom.Message) error {
		var body struct{ Values []int }
		if err := json.Unmarshal(request.Body, &body); err != nil {
			return err
		}
		mutex.Lock()
		for _, value := range body.Values {
			known[value] = true
		}
		show(map[string]any{"values": len(known)})
		mutex.Unlock()
		return node.Reply(request, map[string]any{"type": "gossip_ok"})
	})

	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
