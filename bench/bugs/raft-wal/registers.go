package main

import (
	"encoding/json"
	"log"
	"net"
)

// The state machine.
type registers map[int]int

func (r registers) execute(request []byte) body {
	var operation struct {
		Type                 string
		Key, Value, From, To int
	}
	must(0, json.Unmarshal(request, &operation))
	switch value, exists := r[operation.Key]; {
	case operation.Type == "write":
		r[operation.Key] = operation.Value
	case !exists:
		return failure(keyDoesNotExist, "no such key")
	case operation.Type == "read":
		return body{"type": "read_ok", "value": value}
	case value == operation.From:
		r[operation.Key] = operation.To
	default:
		return failure(preconditionFailed, "the value differs")
	}
	return body{"type": operation.Type + "_ok"}
}

// Serves the requests that `call` sends.
func listen(ip string, handle func(body) body) {
	listener := must(net.Listen("tcp4", ip+apiPort))
	log.Print("serving requests")
	for {
		connection := must(listener.Accept())
		go func() {
			defer connection.Close()
			requests, replies := json.NewDecoder(connection), json.NewEncoder(connection)
			for {
				var request body
				if requests.Decode(&request) != nil || replies.Encode(handle(request)) != nil {
					return
				}
			}
		}()
	}
}
