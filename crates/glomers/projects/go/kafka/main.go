// Kafka-style log: each key has one owner, and the other nodes forward requests to it.
package main

import (
	"context"
	"encoding/json"
	"log"
	"sync"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

type offsets = map[string]int

// entry is an offset and its message.
type entry [2]any

type server struct {
	node      *maelstrom.Node
	mutex     sync.Mutex
	logs      map[string][]json.RawMessage
	committed offsets
}

// owner returns the node that owns a key. Every node computes the same owner.
func (s *server) owner(key string) string {
	sum := 0
	for _, char := range []byte(key) {
		sum += int(char)
	}
	return s.node.NodeIDs()[sum%len(s.node.NodeIDs())]
}

// byOwner groups offsets by the owners of their keys.
func (s *server) byOwner(all offsets) map[string]offsets {
	shares := map[string]offsets{}
	for key, offset := range all {
		owner := s.owner(key)
		if shares[owner] == nil {
			shares[owner] = offsets{}
		}
		shares[owner][key] = offset
	}
	return shares
}

// call sends a request to another node and decodes its reply.
func (s *server) call(node string, request, reply any) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	message, err := s.node.SyncRPC(ctx, node, request)
	if err != nil {
		return err
	}
	return json.Unmarshal(message.Body, reply)
}

func (s *server) send(request maelstrom.Message) error {
	var body struct {
		Key string
		Msg json.RawMessage
	}
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	var reply struct{ Offset int }
	if owner := s.owner(body.Key); owner != s.node.ID() {
		if err := s.call(owner, map[string]any{"type": "send", "key": body.Key, "msg": body.Msg}, &reply); err != nil {
			return err
		}
	} else {
		s.mutex.Lock()
		reply.Offset = len(s.logs[body.Key])
		s.logs[body.Key] = append(s.logs[body.Key], body.Msg)
		s.mutex.Unlock()
	}
	return s.node.Reply(request, map[string]any{"type": "send_ok", "offset": reply.Offset})
}

func (s *server) poll(request maelstrom.Message) error {
	var body struct{ Offsets offsets }
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	msgs := map[string][]entry{}
	for owner, share := range s.byOwner(body.Offsets) {
		if owner != s.node.ID() {
			var reply struct{ Msgs map[string][]entry }
			if err := s.call(owner, map[string]any{"type": "poll", "offsets": share}, &reply); err != nil {
				return err
			}
			for key, entries := range reply.Msgs {
				msgs[key] = entries
			}
			continue
		}
		s.mutex.Lock()
		for key, first := range share {
			msgs[key] = []entry{}
			for offset := first; offset < min(first+10, len(s.logs[key])); offset++ {
				msgs[key] = append(msgs[key], entry{offset, s.logs[key][offset]})
			}
		}
		s.mutex.Unlock()
	}
	return s.node.Reply(request, map[string]any{"type": "poll_ok", "msgs": msgs})
}

func (s *server) commit(request maelstrom.Message) error {
	var body struct{ Offsets offsets }
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	for owner, share := range s.byOwner(body.Offsets) {
		if owner != s.node.ID() {
			var reply struct{}
			if err := s.call(owner, map[string]any{"type": "commit_offsets", "offsets": share}, &reply); err != nil {
				return err
			}
			continue
		}
		s.mutex.Lock()
		for key, offset := range share {
			s.committed[key] = max(offset, s.committed[key])
		}
		s.mutex.Unlock()
	}
	return s.node.Reply(request, map[string]any{"type": "commit_offsets_ok"})
}

func (s *server) list(request maelstrom.Message) error {
	var body struct{ Keys []string }
	if err := json.Unmarshal(request.Body, &body); err != nil {
		return err
	}
	requested := offsets{}
	for _, key := range body.Keys {
		requested[key] = 0
	}
	known := offsets{}
	for owner, share := range s.byOwner(requested) {
		if owner != s.node.ID() {
			keys := []string{}
			for key := range share {
				keys = append(keys, key)
			}
			var reply struct{ Offsets offsets }
			if err := s.call(owner, map[string]any{"type": "list_committed_offsets", "keys": keys}, &reply); err != nil {
				return err
			}
			for key, offset := range reply.Offsets {
				known[key] = offset
			}
			continue
		}
		s.mutex.Lock()
		for key := range share {
			if offset, ok := s.committed[key]; ok {
				known[key] = offset
			}
		}
		s.mutex.Unlock()
	}
	return s.node.Reply(request, map[string]any{"type": "list_committed_offsets_ok", "offsets": known})
}

func main() {
	node := maelstrom.NewNode()
	s := &server{node: node, logs: map[string][]json.RawMessage{}, committed: offsets{}}
	node.Handle("send", s.send)
	node.Handle("poll", s.poll)
	node.Handle("commit_offsets", s.commit)
	node.Handle("list_committed_offsets", s.list)
	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
