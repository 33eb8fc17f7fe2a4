package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

// The state machine. Reads go through the log too.
type registers struct{ values map[int]int }

func (r *registers) Apply(entry *raft.Log) any {
	var operation struct {
		Type                 string
		Key, Value, From, To int
	}
	must(0, json.Unmarshal(entry.Data, &operation))
	switch value, exists := r.values[operation.Key]; {
	case operation.Type == "write":
		r.values[operation.Key] = operation.Value
	case !exists:
		return failure(keyDoesNotExist, "no such key")
	case operation.Type == "read":
		return body{"type": "read_ok", "value": value}
	case value == operation.From:
		r.values[operation.Key] = operation.To
	default:
		return failure(preconditionFailed, "the value differs")
	}
	return body{"type": operation.Type + "_ok"}
}

func (r *registers) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(r.values)
	return snapshot(data), err
}

func (r *registers) Restore(source io.ReadCloser) error {
	clear(r.values)
	return json.NewDecoder(source).Decode(&r.values)
}

type snapshot []byte

func (s snapshot) Release() {}

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

type server struct {
	*raft.Raft
	members []raft.Server
}

// Stores the log as Consul does: in BoltDB, behind a cache.
func serve(ip string, ips []string) {
	var s server
	for _, member := range ips {
		s.members = append(s.members, raft.Server{ID: raft.ServerID(member), Address: raft.ServerAddress(member + raftPort)})
	}
	settings := newSettings(ip)
	// By default, Raft shuts down in a demoted leader. Consul also disables that.
	settings.ShutdownOnRemove = false
	store := must(boltdb.NewBoltStore("raft.db"))
	logs := must(raft.NewLogCache(512, store))
	snapshots := must(raft.NewFileSnapshotStore(".", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(ip+raftPort, nil, 3, timeout, os.Stderr))
	if !must(raft.HasExistingState(logs, store, snapshots)) {
		must(0, raft.BootstrapCluster(settings, logs, store, snapshots, transport, raft.Configuration{Servers: s.members}))
	}
	s.Raft = must(raft.NewRaft(settings, &registers{map[int]int{}}, logs, store, snapshots, transport))

	listener := must(net.Listen("tcp4", ip+apiPort))
	log.Print("serving requests")
	for {
		connection := must(listener.Accept())
		go func() {
			defer connection.Close()
			for requests := json.NewDecoder(connection); ; {
				var request body
				if requests.Decode(&request) != nil || json.NewEncoder(connection).Encode(s.handle(request)) != nil {
					return
				}
			}
		}()
	}
}

// A follower forwards a request to its leader, once.
func (s server) handle(request body) body {
	if request["type"] == "snapshot" {
		return outcome(s.Snapshot().Error())
	}
	if s.State() != raft.Leader {
		leader := string(s.Leader())
		if leader == "" || request["forwarded"] == true {
			return failure(temporarilyUnavailable, "no leader")
		}
		request["forwarded"] = true
		return call(strings.TrimSuffix(leader, raftPort), request)
	}
	switch request["type"] {
	case "transfer-leadership":
		return outcome(s.LeadershipTransfer().Error())
	case "demote":
		return outcome(s.demoteAfter(raft.ServerID(request["origin"].(string))))
	case "promote":
		return outcome(s.promoteAll())
	}
	applied := s.Apply(must(json.Marshal(request)), timeout)
	if err := applied.Error(); err != nil {
		return outcome(err)
	}
	return applied.Response().(body)
}

func outcome(err error) body {
	if err == nil {
		return body{"type": "ok"}
	}
	log.Print("request failed: ", err)
	switch err {
	case raft.ErrNotLeader, raft.ErrEnqueueTimeout, raft.ErrLeadershipTransferInProgress:
		return failure(temporarilyUnavailable, err)
	}
	return failure(crash, err)
}

func (s server) nonvoters() ([]raft.Server, error) {
	current := s.GetConfiguration()
	if err := current.Error(); err != nil {
		return nil, err
	}
	isVoter := func(member raft.Server) bool { return member.Suffrage == raft.Voter }
	return slices.DeleteFunc(slices.Clone(current.Configuration().Servers), isVoter), nil
}

// Takes the vote from the member that follows `origin` in the list, unless another one has none.
func (s server) demoteAfter(origin raft.ServerID) error {
	if nonvoters, err := s.nonvoters(); err != nil || len(nonvoters) > 0 {
		return err
	}
	index := slices.IndexFunc(s.members, func(member raft.Server) bool { return member.ID == origin })
	return s.DemoteVoter(s.members[(index+1)%len(s.members)].ID, 0, timeout).Error()
}

func (s server) promoteAll() error {
	nonvoters, err := s.nonvoters()
	for _, member := range nonvoters {
		err = errors.Join(err, s.AddVoter(member.ID, member.Address, 0, timeout).Error())
	}
	return err
}
