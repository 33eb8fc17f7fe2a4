package ledger

import (
	"errors"
	"fmt"
	"net/http"
	"os"

	"ledger/driver"
)

type Account struct{}

func (Account) Transfer(amount int) (int, error) {
	if os.Getenv("ATOMIC") != "" {
		return amount, driver.Send("MSET from 1 to 1")
	}
	if err := driver.Send("DECR from"); err != nil {
		return 0, err
	}
	return amount, driver.Send("INCR to")
}

func Register() (_ error) {
	if err := driver.Send("EXISTS user"); err != nil && os.Getenv("CONFLICT") != "" {
		return errors.New("already registered")
	} else if err != nil {
		return fmt.Errorf("can't register: %w", err)
	}
	return nil
}

func Routes() http.Handler {
	return http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
		if Register() == nil {
			response.WriteHeader(http.StatusCreated)
		}
	})
}
