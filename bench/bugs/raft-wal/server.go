// A server on hashicorp/raft that stores its log in raft-wal. Reads go through the log too.

package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"strings"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

func (r registers) Apply(entry *raft.Log) any {
	return r.execute(entry.Data)
}

func (r registers) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(r)
	return snapshot(data), err
}

func (r registers) Restore(source io.ReadCloser) error {
	clear(r)
	return json.NewDecoder(source).Decode(&r)
}

type snapshot []byte

func (s snapshot) Release() {}

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

type server struct{ *raft.Raft }

func serve(ip string, ips []string) {
	settings := newSettings(ip)
	must(0, os.MkdirAll("wal", 0o700))
	store := must(wal.Open("wal", wal.WithSegmentSize(size("SEGMENT_BYTES"))))
	snapshots := must(raft.NewFileSnapshotStore(".", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(ip+raftPort, nil, 3, timeout, os.Stderr))
	if !must(raft.HasExistingState(store, store, snapshots)) {
		var members raft.Configuration
		for _, member := range ips {
			id, address := raft.ServerID(member), raft.ServerAddress(member+raftPort)
			members.Servers = append(members.Servers, raft.Server{ID: id, Address: address})
		}
		must(0, raft.BootstrapCluster(settings, store, store, snapshots, transport, members))
	}
	s := server{must(raft.NewRaft(settings, registers{}, store, store, snapshots, transport))}
	listen(ip, s.handle)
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
	if request["type"] == "transfer-leadership" {
		return outcome(s.LeadershipTransfer().Error())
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
