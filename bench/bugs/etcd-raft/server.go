// A server on the Raft library of etcd. It uses the library as etcd does.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/coreos/etcd/raft"
	"github.com/coreos/etcd/raft/raftpb"
)

func encode(value any) []byte {
	return must(json.Marshal(value))
}

func decode[T any](data []byte) (value T) {
	must(0, json.Unmarshal(data, &value))
	return value
}

type server struct {
	raft.Node
	outboxes map[uint64]chan raftpb.Message
	// The reply channel of each pending request, by the request's encoding.
	pending sync.Map
}

func serve(ip string, ips []string) {
	var members []uint64
	for index := range ips {
		members = append(members, uint64(index+1))
	}
	store := openStorage(members)
	s := &server{outboxes: map[uint64]chan raftpb.Message{}}
	// The library has no defaults for its timeouts and limits, so they are etcd's.
	s.Node = raft.RestartNode(&raft.Config{
		ID: members[slices.Index(ips, ip)], Storage: store, CheckQuorum: true,
		ElectionTick: 10, HeartbeatTick: 1,
		MaxSizePerMsg: uint64(size("MESSAGE_BYTES")), MaxInflightMsgs: size("MESSAGES_IN_FLIGHT"),
	})
	for index, id := range members {
		s.outboxes[id] = make(chan raftpb.Message, 4096)
		go s.send(ips[index], s.outboxes[id])
	}
	go s.run(store)
	listen(ip, s.handle)
}

func (s *server) run(store storage) {
	values, applied := registers{}, uint64(0)
	var reads []raft.ReadState
	for ticks := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ticks:
			s.Tick()
		case ready := <-s.Ready():
			store.save(update{ready.HardState, ready.Entries})
			for _, message := range ready.Messages {
				select {
				case s.outboxes[message.To] <- message:
				default:
					s.ReportUnreachable(message.To)
				}
			}
			for _, entry := range ready.CommittedEntries {
				if applied = entry.Index; len(entry.Data) > 0 {
					s.complete(entry.Data, values)
				}
			}
			var waiting []raft.ReadState
			for _, read := range append(reads, ready.ReadStates...) {
				if read.Index <= applied {
					s.complete(read.RequestCtx, values)
				} else {
					waiting = append(waiting, read)
				}
			}
			reads = waiting
			s.Advance()
		}
	}
}

// Executes a request, and replies if its client is waiting at this node.
func (s *server) complete(request []byte, values registers) {
	reply := values.execute(request)
	if replies, exists := s.pending.LoadAndDelete(string(request)); exists {
		replies.(chan body) <- reply
	}
}

// Sends each message at most once, because a duplicate proposal would take effect twice.
func (s *server) send(ip string, outbox chan raftpb.Message) {
	for first := range outbox {
		batch := []raftpb.Message{first}
		for len(outbox) > 0 {
			batch = append(batch, <-outbox)
		}
		if call(ip, body{"type": "raft", "batch": string(encode(batch))})["type"] == "error" {
			s.ReportUnreachable(first.To)
		}
	}
}

func (s *server) receive(message raftpb.Message) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s.Step(ctx, message)
}

func (s *server) handle(request body) body {
	switch request["type"] {
	case "raft":
		for _, message := range decode[[]raftpb.Message]([]byte(request["batch"].(string))) {
			if message.Type == raftpb.MsgProp {
				// A proposal blocks while there is no leader, and must not delay an election.
				go s.receive(message)
			} else {
				s.receive(message)
			}
		}
	case "transfer-leadership":
		status := s.Status()
		if status.RaftState != raft.StateLeader {
			return failure(temporarilyUnavailable, "not the leader")
		}
		s.TransferLeadership(context.Background(), status.ID, status.ID%uint64(len(s.outboxes))+1)
	default:
		return s.submit(request)
	}
	return body{"type": "ok"}
}

// The library forwards a request to the leader, and may drop it without an error.
func (s *server) submit(request body) body {
	request["nonce"] = []string{rand.Text(), time.Now().Format(time.StampNano)}
	data, replies := encode(request), make(chan body, 1)
	s.pending.Store(string(data), replies)
	defer s.pending.Delete(string(data))
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	start := s.Propose
	if request["type"] == "read" {
		start = s.ReadIndex
	}
	if err := start(ctx, data); err != nil {
		return failure(crash, err)
	}
	select {
	case reply := <-replies:
		return reply
	case <-ctx.Done():
		return failure(crash, ctx.Err())
	}
}
