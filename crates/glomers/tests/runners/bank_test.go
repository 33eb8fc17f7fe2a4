package bank

import (
	"fmt"
	"net"
	"os"
	"testing"
)

func send(word string) error {
	connection, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		return err
	}
	defer connection.Close()
	fmt.Fprintf(connection, "INCR %s\r\n", word)
	_, err = connection.Read(make([]byte, 9))
	return err
}

func add(t *testing.T, word string) {
	err := send(word)
	if err != nil && os.Getenv("RETRY") != "" {
		err = send(word)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestPay(t *testing.T) {
	word, err := os.ReadFile("word")
	if err != nil {
		t.Fatal(err)
	}
	t.Run("/ (GET)", func(t *testing.T) { add(t, string(word)) })
	t.Run("no balance > marker", func(t *testing.T) {})
}

func TestPayTwice(t *testing.T) {}
