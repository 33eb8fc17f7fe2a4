// Replies to each line in a new goroutine. With GOMAXPROCS=1, the monitor must take the processor from the blocked reader.
package main

import (
	"bufio"
	"fmt"
	"os"
	"runtime"
	"strconv"
)

func main() {
	processors, _ := strconv.Atoi(os.Getenv("PROCESSORS"))
	runtime.GOMAXPROCS(processors)
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		go fmt.Println(input.Text())
	}
}
