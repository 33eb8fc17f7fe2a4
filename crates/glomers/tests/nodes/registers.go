// Registers in a journal below /var/lib, with the bug that the first argument names.
//
//	registers BUG serve HOST      a server with a goroutine per request. The others forward to db-1.
//	registers BUG client HOST     its client for lin-kv
//	registers BUG compact HOST    asks the server to rewrite its journal
package main

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

type object = map[string]any

var (
	bug, mode, host = os.Args[1], os.Args[2], os.Args[3]
	lock            sync.Mutex
	values          = object{}
	journal         *os.File
	cache           sync.Map
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func save(change object) {
	if err := json.NewEncoder(journal).Encode(change); bug != "ignores-write-errors" {
		check(err)
	}
}

func compact() {
	name := "journal.new"
	if bug == "compacts-in-place" && journal != nil {
		name = "journal"
	}
	journal = must(os.Create(name))
	save(values)
	check(journal.Sync())
	check(os.Rename(name, "journal"))
	check(must(os.Open(".")).Sync())
}

func apply(request object) object {
	lock.Lock()
	defer lock.Unlock()
	kind, key, next := request["type"].(string), fmt.Sprint(request["key"]), request["value"]
	switch value := values[key]; {
	case kind == "compact":
		compact()
		return object{"type": "compact_ok"}
	case kind != "write" && value == nil:
		return object{"type": "error", "code": 20}
	case kind == "read":
		return object{"type": "read_ok", "value": value}
	case kind == "cas" && value != request["from"]:
		return object{"type": "error", "code": 22}
	case kind == "cas":
		next = request["to"]
	}
	if bug == "relocks" {
		lock.Unlock()
		fmt.Fprintln(os.Stderr, "changing", key)
		lock.Lock()
	}
	save(object{key: next})
	if bug != "skips-syncs" {
		check(journal.Sync())
	}
	values[key] = next
	return object{"type": kind + "_ok"}
}

func ask(host string, request object, timeout time.Duration) (reply object, isAnswered bool) {
	server, err := net.DialTimeout("tcp", host+":7000", timeout)
	if err != nil {
		return object{"type": "error", "code": 11}, false
	}
	defer server.Close()
	check(server.SetDeadline(time.Now().Add(timeout)))
	if json.NewEncoder(server).Encode(request) == nil && json.NewDecoder(server).Decode(&reply) == nil {
		return reply, true
	}
	if bug == "denies-timeouts" {
		return object{"type": "error", "code": 11}, false
	}
	return object{"type": "error", "code": 13}, false
}

func answer(request object) object {
	if host == "db-1" {
		return apply(request)
	}
	reply, isAnswered := ask("db-1", request, 300*time.Millisecond)
	if bug == "reads-cache" && request["type"] == "read" {
		if isAnswered {
			cache.Store(request["key"], reply)
		} else if cached, isCached := cache.Load(request["key"]); isCached {
			return cached.(object)
		}
	}
	return reply
}

func serve() {
	check(os.MkdirAll("/var/lib/registers", 0o755))
	check(os.Chdir("/var/lib/registers"))
	records := json.NewDecoder(must(os.OpenFile("journal", os.O_CREATE, 0o644)))
	for records.Decode(&values) == nil {
	}
	compact()
	for listener := must(net.Listen("tcp", ":7000")); ; {
		go func(peer net.Conn) {
			defer peer.Close()
			var request object
			if json.NewDecoder(peer).Decode(&request) == nil {
				_ = json.NewEncoder(peer).Encode(answer(request))
			}
		}(must(listener.Accept()))
	}
}

func relay(message object) {
	request, reply := message["body"].(object), object{"type": "init_ok"}
	if request["type"] != "init" {
		reply, _ = ask(host, request, 700*time.Millisecond)
	}
	reply["in_reply_to"] = request["msg_id"]
	check(json.NewEncoder(os.Stdout).Encode(object{"src": message["dest"], "dest": message["src"], "body": reply}))
}

func main() {
	switch mode {
	case "serve":
		serve()
	case "compact":
		ask(host, object{"type": "compact"}, time.Second)
	case "client":
		input := json.NewDecoder(os.Stdin)
		for message := (object{}); input.Decode(&message) == nil; message = (object{}) {
			go relay(message)
		}
	}
}
