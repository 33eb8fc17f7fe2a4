package ledger

import (
	"fmt"
	"net"
	"net/http/httptest"
	"testing"
)

func TestTransfer(t *testing.T) {
	connection, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(connection, "SET fixture 1\r\n")
	connection.Read(make([]byte, 99))

	if _, err := (Account{}).Transfer(1); err != nil {
		t.Error(err)
	}
}

func TestRegister(t *testing.T) {
	if err := Register(); err != nil {
		t.Fatal(err)
	}
	Routes().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/users", nil))
}
