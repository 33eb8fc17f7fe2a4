// Echoes each line from a new goroutine, while the main one does what the argument says.
package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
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

func main() {
	if os.Args[1] == "child" {
		child := exec.Command("head", "-n", "1")
		child.Stdin, child.Stdout = os.Stdin, os.Stdout
		fmt.Println(child.Run())
		return
	}
	if os.Args[1] == "raw" {
		fmt.Println(syscall.Read(0, make([]byte, 1)))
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
