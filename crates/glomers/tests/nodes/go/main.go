// Unique ids from a counter, with assertions by Antithesis's SDK. With the argument "wrap" the counter starts over after three ids.
package main

import (
	"fmt"
	"log"
	"os"
	"sync"

	"github.com/antithesishq/antithesis-sdk-go/assert"
	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

func main() {
	node := maelstrom.NewNode()
	wraps := len(os.Args) > 1 && os.Args[1] == "wrap"
	var lock sync.Mutex
	counter := 0

	node.Handle("generate", func(request maelstrom.Message) error {
		lock.Lock()
		defer lock.Unlock()
		last := counter
		counter++
		if wraps {
			counter %= 3
		}
		assert.Always(counter > last, "the counter grows", map[string]any{"counter": counter, "last": last})
		assert.Sometimes(counter > 1000, "a node gives out a thousand ids", nil)
		return node.Reply(request, map[string]any{"type": "generate_ok", "id": fmt.Sprintf("%s-%d", node.ID(), counter)})
	})

	if err := node.Run(); err != nil {
		log.Fatal(err)
	}
}
