// Each request lists the lines of its stack, by their comments.
package main

import (
	"bufio"
	"io"
	"net"
	"strings"
	"time"
)

func dial() net.Conn {
	connection, err := net.Dial("tcp", "127.0.1.2:80")
	if err != nil {
		panic(err)
	}
	return connection
}

// The compiler inlines it.
func request(connection net.Conn, text string) {
	io.WriteString(connection, text) // write
}

func main() {
	request(dial(), "write main") // main

	buffered := bufio.NewWriter(dial())
	buffered.WriteString("flush")
	buffered.Flush() // flush

	go func() {
		request(dial(), "write goroutine") // goroutine
	}()
	// A library's goroutine writes, as that of net/http does.
	go io.Copy(dial(), strings.NewReader("none"))
	time.Sleep(time.Second)
}
