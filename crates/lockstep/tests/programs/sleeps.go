// Sleeps as short as those of Go's own monitor, by the runtime's timers and by the system call.
package main

import (
	"fmt"
	"syscall"
	"time"
)

func main() {
	begun := time.Now()
	for i := 0; i < 1000; i++ {
		time.Sleep(20 * time.Microsecond)
	}
	slept := time.Now()
	for i := 0; i < 1000; i++ {
		syscall.Nanosleep(&syscall.Timespec{Nsec: 20000}, nil)
	}
	// Each read of the clock adds a nanosecond.
	fmt.Println(slept.Sub(begun).Round(100*time.Microsecond), time.Since(slept).Round(time.Microsecond))
}
