package main

import (
	"encoding/binary"
	"errors"

	"github.com/coreos/etcd/raft"
	"github.com/coreos/etcd/raft/raftpb"
	"go.etcd.io/bbolt"
)

// The library leaves durability to its user. This storage appends each update to a BoltDB bucket,
// and replays them all at a start. Runs are short, so it never compacts the log.
type storage struct {
	*raft.MemoryStorage
	db *bbolt.DB
}

type update struct {
	State   raftpb.HardState
	Entries []raftpb.Entry
}

var bucketName = []byte("updates")

func openStorage(members []uint64) storage {
	s := storage{raft.NewMemoryStorage(), must(bbolt.Open("raft.db", 0o600, nil))}
	// All nodes start from the same empty snapshot, which lists the members.
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1, ConfState: raftpb.ConfState{Nodes: members}}
	must(0, s.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
	must(0, s.SetHardState(raftpb.HardState{Term: 1, Commit: 1}))
	must(0, s.db.Update(func(tx *bbolt.Tx) error {
		return must(tx.CreateBucketIfNotExists(bucketName)).ForEach(func(_, data []byte) error {
			return s.cache(decode[update](data))
		})
	}))
	return s
}

// Returns when the update is durable. After a disk error, the server exits.
func (s storage) save(u update) {
	if raft.IsEmptyHardState(u.State) && len(u.Entries) == 0 {
		return
	}
	must(0, s.db.Update(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(bucketName)
		key := binary.BigEndian.AppendUint64(nil, must(bucket.NextSequence()))
		return bucket.Put(key, encode(u))
	}))
	must(0, s.cache(u))
}

func (s storage) cache(u update) error {
	if raft.IsEmptyHardState(u.State) {
		return s.Append(u.Entries)
	}
	return errors.Join(s.Append(u.Entries), s.SetHardState(u.State))
}
