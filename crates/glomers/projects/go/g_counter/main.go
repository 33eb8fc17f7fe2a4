// Grow-only counter: each node stores its own subtotal in seq-kv under its ID, so nodes never write the same key.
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

	subtotalOf := func(ctx context.Context, name string) (int, error) {
		subtotal, err := store.ReadInt(ctx, name)
		if maelstrom.ErrorCode(err) == maelstrom.KeyDoesNotExist {
			return 0, nil
		}
		return subtotal, err
	}

	node.Handle("add", func(request maelstrom.Message) error {
		var body struct{ Delta int }
		if err := json.Unmarshal(request.Body, &body); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// Use compare-and-set, because a plain write that timed out could arrive late and overwrite a newer subtotal.
		for {
			subtotal, err := subtotalOf(ctx, node.ID())
			if err != nil {
				return err
			}
			err = store.CompareAndSwap(ctx, node.ID(), subtotal, subtotal+body.Delta, true)
			if err == nil {
				return node.Reply(request, map[string]any{"type": "add_ok"})
			}
			// After a timeout the add may have taken effect, so retrying could count it twice.
			if maelstrom.ErrorCode(err) != maelstrom.PreconditionFailed {
				return err
			}
		}
	})

	node.Handle("read", func(request maelstrom.Message) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// Reads from seq-kv may be stale, but are never older than this node's last change.
		// Writing a new value first therefore makes the following reads current.
		if err := store.Write(ctx, "fence of "+node.ID(), fence.Add(1)); err != nil {
			return err
		}
		total := 0
		for _, name := range node.NodeIDs() {
			subtotal, err := subtotalOf(ctx, name)
			if err != nil {
				return err
			}
			total += subtotal
		}
		return node.Reply(request, map[string]any{"type": "read_ok", "value": total})
	})

	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
