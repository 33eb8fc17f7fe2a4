// Reproduces a deadlock in the leader of hashicorp/raft 1.8.0, without Glomers:
//
//	go mod init deadlock && go get github.com/hashicorp/raft@v1.8.0 && go run raft_pipeline_deadlock.go
//
// A follower's disk is slow for one append, and then rejects it. The leader should resend that entry.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime/pprof"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

type flakyStore struct {
	*raft.InmemStore
	failsOnce atomic.Bool
}

func (s *flakyStore) StoreLogs(entries []*raft.Log) error {
	if s.failsOnce.Swap(false) {
		time.Sleep(200 * time.Millisecond)
		return errors.New("input/output error")
	}
	return s.InmemStore.StoreLogs(entries)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// Starts two voters on loopback, and returns the leader and its follower's store.
func start() (*raft.Raft, *flakyStore) {
	var transports [2]*raft.NetworkTransport
	var cluster raft.Configuration
	for i := range transports {
		transports[i] = must(raft.NewTCPTransport("127.0.0.1:0", nil, 3, time.Second, io.Discard))
		server := raft.Server{ID: raft.ServerID(fmt.Sprint(i)), Address: transports[i].LocalAddr()}
		cluster.Servers = append(cluster.Servers, server)
	}

	var nodes [2]*raft.Raft
	var stores [2]*flakyStore
	for i, transport := range transports {
		settings := raft.DefaultConfig()
		settings.LocalID, settings.LogOutput = cluster.Servers[i].ID, io.Discard
		stores[i] = &flakyStore{InmemStore: raft.NewInmemStore()}
		snapshots := raft.NewInmemSnapshotStore()
		must(0, raft.BootstrapCluster(settings, stores[i], stores[i], snapshots, transport, cluster))
		nodes[i] = must(raft.NewRaft(settings, &raft.MockFSM{}, stores[i], stores[i], snapshots, transport))
	}

	select {
	case <-nodes[0].LeaderCh():
		return nodes[0], stores[1]
	case <-nodes[1].LeaderCh():
		return nodes[1], stores[0]
	}
}

func main() {
	leader, followerStore := start()
	for attempt := 1; attempt <= 20; attempt++ {
		time.Sleep(500 * time.Millisecond)
		followerStore.failsOnce.Store(true)
		var last raft.ApplyFuture
		for range 30 {
			last = leader.Apply([]byte("entry"), 0)
			time.Sleep(10 * time.Millisecond)
		}

		committed := make(chan error)
		go func() { committed <- last.Error() }()
		select {
		case err := <-committed:
			must(0, err)
		case <-time.After(30 * time.Second):
			must(0, pprof.Lookup("goroutine").WriteTo(os.Stdout, 1))
			log.Fatalf("after disk error %d, the %v has committed nothing for 30 s", attempt, leader.State())
		}
	}
	log.Print("no deadlock")
}
