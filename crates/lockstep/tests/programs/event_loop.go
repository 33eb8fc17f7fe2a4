// Echoes each line from a new goroutine, while the main one does what the argument says.
package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

func echo() {
	start := time.Now()
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		go fmt.Println(input.Text(), time.Since(start).Truncate(100*time.Millisecond))
	}
}

// Reads two lines without os.Stdin.
func readRaw(variant string) {
	descriptor := 0
	switch variant {
	case "raw-copy":
		descriptor, _ = syscall.Dup(0)
	case "raw-nonblocking":
		_ = syscall.SetNonblock(0, true)
	}
	for i := 0; i < 2; i++ {
		fmt.Println(syscall.Read(descriptor, make([]byte, 4)))
	}
}

func main() {
	if os.Args[1] == "child" {
		child := exec.Command("head", "-n", "1")
		child.Stdin, child.Stdout = os.Stdin, os.Stdout
		fmt.Println(child.Run())
		return
	}
	if strings.HasPrefix(os.Args[1], "raw") {
		readRaw(os.Args[1])
		return
	}
	go echo()
	for start := time.Now(); time.Since(start) < 5*time.Second; {
		switch os.Args[1] {
		case "sleep":
			time.Sleep(5 * time.Second)
		case "system-call":
			_ = syscall.Nanosleep(&syscall.Timespec{Sec: 1}, nil)
		case "spin":
		}
	}
}
