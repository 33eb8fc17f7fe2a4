// Durable storage: records that survive a kill. Under Maelstrom, which kills no node, nothing is stored.

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"

	maelstrom "github.com/jepsen-io/maelstrom/demo/go"
)

var dataDirectory = os.Getenv("GLOMERS_DATA_DIR")

// save appends a record to the node's file, and returns once it is on disk.
func save(record any) {
	if dataDirectory == "" {
		return
	}
	file, err := os.OpenFile(filepath.Join(dataDirectory, "records.jsonl"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err == nil {
		err = errors.Join(json.NewEncoder(file).Encode(record), file.Sync(), file.Close())
	}
	// A node that can't keep its promises must stop.
	if err != nil {
		log.Fatal(err)
	}
}

// load returns the records that were saved before the restart, oldest first. Call it once, before node.Run.
func load[T any](node *maelstrom.Node) []T {
	// A reply to a request from before the restart may still arrive, and must not match a new request. Maelstrom's
	// library counts message IDs from zero and has no option for that, so this sets its private counter.
	*(*int)(reflect.ValueOf(node).Elem().FieldByName("nextMsgID").Addr().UnsafePointer()) = rand.IntN(1 << 48)
	if dataDirectory == "" {
		return nil
	}
	path := filepath.Join(dataDirectory, "records.jsonl")
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	// A power failure can leave an incomplete last line, and zeros in place of unsynced data.
	intact, _, _ := bytes.Cut(data, []byte{0})
	if end := bytes.LastIndexByte(intact, '\n') + 1; err == nil && end < len(data) {
		data, err = data[:end], os.Truncate(path, int64(end))
	}
	var records []T
	for decoder := json.NewDecoder(bytes.NewReader(data)); err == nil && decoder.More(); {
		var record T
		err = decoder.Decode(&record)
		records = append(records, record)
	}
	if err != nil {
		log.Fatal(err)
	}
	return records
}
