// Unique IDs: the node's ID and a counter, which need no coordination.
package main

import (
	"fmt"
	"log"
	"sync/atomic"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	node := maelstrom.NewNode()
	var count atomic.Int64

	node.Handle("generate", func(request maelstrom.Message) error {
		id := fmt.Sprintf("%s-%d", node.ID(), count.Add(1))
		return node.Reply(request, map[string]any{"type": "generate_ok", "id": id})
	})

	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
