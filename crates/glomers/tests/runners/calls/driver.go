package driver

import (
	"fmt"
	"net"
)

func Send(command string) error {
	connection, err := net.Dial("tcp", "localhost:6379")
	if err != nil {
		return err
	}
	defer connection.Close()
	fmt.Fprintf(connection, "%s\r\n", command)
	_, err = connection.Read(make([]byte, 99))
	return err
}
