// The counter: each node keeps its own part in seq-kv, under its name, so that no two ever write the same key.
package main

import (
	"context"
	"encoding/json"
	"log"
	"sync/atomic"
	"time"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	node := maelstrom.NewNode()
	store := maelstrom.NewSeqKV(node)
	var fence atomic.Int64

	partOf := func(within context.Context, name string) (int, error) {
		part, err := store.ReadInt(within, name)
		if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
			return 0, nil
		}
		return part, err
	}

	node.Handle("add", func(request maelstrom.Message) error {
		var body struct{ Delta int }
		if err := json.Unmarshal(request.Body, &body); err != nil {
			return err
		}
		within, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// A plain write that timed out could arrive later and replace a newer part. A compare-and-set can't.
		for {
			part, err := partOf(within, node.ID())
			if err != nil {
				return err
			}
			err = store.CompareAndSwap(within, node.ID(), part, part+body.Delta, true)
			if err == nil {
				return node.Reply(request, map[string]any{"type": "add_ok"})
			}
			// After a timeout the addition may have been made, so it must not be repeated.
			if maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed {
				return err
			}
		}
	})

	node.Handle("read", func(request maelstrom.Message) error {
		within, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// A sequentially consistent store may answer from the past, but not from before what this node last did there.
		// A write of something new happens now, so the reads after it are of now, too.
		if err := store.Write(within, "fence of "+node.ID(), fence.Add(1)); err != nil {
			return err
		}
		total := 0
		for _, name := range node.NodeIDs() {
			part, err := partOf(within, name)
			if err != nil {
				return err
			}
			total += part
		}
		return node.Reply(request, map[string]any{"type": "read_ok", "value": total})
	})

	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
