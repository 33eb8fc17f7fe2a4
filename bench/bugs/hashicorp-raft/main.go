// A key-value server on hashicorp/raft, its client, and its command for operators.
//
//	program serve IP IP,IP,...   runs a server of this cluster
//	program client IP            relays lin-kv requests to a server
//	program ask IP COMMAND       sends a maintenance command to a server
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	raftPort, apiPort = ":8300", ":8500"
	timeout           = 3 * time.Second

	temporarilyUnavailable, crash, keyDoesNotExist, preconditionFailed = 11, 13, 20, 22
)

// A request or a reply, in the form of the lin-kv workload.
type body = map[string]any

func failure(code int, text any) body {
	return body{"type": "error", "code": code, "text": fmt.Sprint(text)}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// A size that the cluster file varies, from an environment variable.
func size(name string) int {
	return must(strconv.Atoi(os.Getenv(name)))
}

// The idle connections to each server.
var (
	idle     = map[string][]net.Conn{}
	idleLock sync.Mutex
)

func connect(ip string) (net.Conn, error) {
	idleLock.Lock()
	if connections := idle[ip]; len(connections) > 0 {
		defer idleLock.Unlock()
		idle[ip] = connections[1:]
		return connections[0], nil
	}
	idleLock.Unlock()
	return net.DialTimeout("tcp4", ip+apiPort, timeout)
}

// Sends a request once. It has failed definitely only if there was no connection, or if the server replies so.
func call(ip string, request body) body {
	connection, err := connect(ip)
	if err != nil {
		return failure(temporarilyUnavailable, err)
	}
	connection.SetDeadline(time.Now().Add(timeout))
	var reply body
	if err = json.NewEncoder(connection).Encode(request); err == nil {
		err = json.NewDecoder(connection).Decode(&reply)
	}
	idleLock.Lock()
	defer idleLock.Unlock()
	idle[ip] = append(idle[ip], connection)
	if err != nil {
		// The other connections to this server are probably broken too.
		for _, connection := range idle[ip] {
			connection.Close()
		}
		delete(idle, ip)
		return failure(crash, err)
	}
	return reply
}

func relay(ip string) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request struct {
			Src, Dest string
			Body      body
		}
		must(0, json.Unmarshal(lines.Bytes(), &request))
		go func() {
			reply := body{"type": "init_ok"}
			if request.Body["type"] != "init" {
				reply = call(ip, request.Body)
			}
			reply["in_reply_to"] = request.Body["msg_id"]
			must(0, json.NewEncoder(os.Stdout).Encode(body{"src": request.Dest, "dest": request.Src, "body": reply}))
		}()
	}
}

func main() {
	log.SetFlags(0)
	switch ip := os.Args[2]; os.Args[1] {
	case "serve":
		serve(ip, strings.Split(os.Args[3], ","))
	case "client":
		relay(ip)
	case "ask":
		if reply := call(ip, body{"type": os.Args[3], "origin": ip}); reply["type"] == "error" {
			log.Fatal(reply["text"])
		}
	}
}
