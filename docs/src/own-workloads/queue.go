// A queue of jobs on one node. With -capacity it silently drops all but the latest jobs.
package main

import (
	"encoding/json"
	"flag"
	"os"
)

type body map[string]any

type message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

func main() {
	capacity := flag.Int("capacity", 0, "how many jobs are kept; 0 for all")
	flag.Parse()
	var jobs []any
	answer := func(request body) body {
		switch request["type"] {
		case "enqueue":
			jobs = append(jobs, request["job"])
			if *capacity > 0 && len(jobs) > *capacity {
				jobs = jobs[1:]
			}
		case "dequeue":
			if len(jobs) == 0 {
				return body{"type": "empty"}
			}
			job := jobs[0]
			jobs = jobs[1:]
			return body{"type": "dequeue_ok", "job": job}
		}
		return body{"type": request["type"].(string) + "_ok"}
	}

	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var request message
		if input.Decode(&request) != nil {
			return
		}
		reply := answer(request.Body)
		reply["in_reply_to"] = request.Body["msg_id"]
		output.Encode(message{Src: request.Dest, Dest: request.Src, Body: reply})
	}
}
