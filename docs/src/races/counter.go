// A counter on one node, with a race: two concurrent adds can overwrite each other.
package main

import (
	"encoding/json"
	"os"
	"sync"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

var (
	lock  sync.Mutex
	total int
)

func get() int {
	lock.Lock()
	defer lock.Unlock()
	return total
}

func set(value int) {
	lock.Lock()
	defer lock.Unlock()
	total = value
}

func add(delta int) {
	set(get() + delta)
}

func handle(request message) {
	kind := request.Body["type"].(string)
	reply := map[string]any{"type": kind + "_ok", "in_reply_to": request.Body["msg_id"]}
	switch kind {
	case "add":
		add(int(request.Body["delta"].(float64)))
	case "read":
		reply["value"] = get()
	}
	json.NewEncoder(os.Stdout).Encode(message{Src: request.Dest, Dest: request.Src, Body: reply})
}

func main() {
	input := json.NewDecoder(os.Stdin)
	for {
		var request message
		if input.Decode(&request) != nil {
			return
		}
		go handle(request)
	}
}
