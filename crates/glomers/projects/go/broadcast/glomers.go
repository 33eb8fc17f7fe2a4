// Two functions that report to Glomers. Under Maelstrom they do nothing.

package main

import (
	"encoding/json"
	"log"
	"os"
	"sync"
)

// show publishes the node's state, such as {"term": 3}, for the report's cluster view. It replaces the previous state.
func show(state map[string]any) {
	reportToGlomers("glomers_state", state)
}

// assertSame makes the run invalid if any node, in any of its starts, reports another value for this key and message.
func assertSame(key, value any, message string) {
	reportToGlomers("glomers_same", map[string]any{"message": message, "key": key, "value": value})
}

var glomersFile struct {
	sync.Mutex
	path string
	file *os.File
	last map[string]string
}

func init() {
	glomersFile.path, glomersFile.last = os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), map[string]string{}
}

// reportToGlomers appends a line to the file that Glomers reads, unless it repeats the last line of its kind.
func reportToGlomers(kind string, content any) {
	if glomersFile.path == "" {
		return
	}
	line, err := json.Marshal(map[string]any{kind: content})
	if err != nil {
		log.Panic(err)
	}
	glomersFile.Lock()
	defer glomersFile.Unlock()
	if glomersFile.last[kind] == string(line) {
		return
	}
	glomersFile.last[kind] = string(line)
	if glomersFile.file == nil {
		glomersFile.file, err = os.OpenFile(glomersFile.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	}
	if err == nil {
		_, err = glomersFile.file.Write(append(line, '\n'))
	}
	if err != nil {
		log.Printf("cannot report to Glomers: %v", err)
	}
}
