package bank

import (
	"fmt"
	"net"
	"testing"
)

func add(t *testing.T, word string) {
	connection, err := net.Dial("tcp", "store:7000")
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	fmt.Fprintln(connection, "add", word)
	if _, err := connection.Read(make([]byte, 9)); err != nil {
		t.Fatal(err)
	}
}

func TestPay(t *testing.T) {
	t.Run("/ (GET)", func(t *testing.T) { add(t, "first") })
	t.Run("balance > marker", func(t *testing.T) { add(t, "second") })
	t.Run("no balance > marker", func(t *testing.T) {})
}

func TestPayTwice(t *testing.T) {}
