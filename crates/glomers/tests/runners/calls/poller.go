package ledger

import (
	"time"

	"ledger/driver"
)

func init() {
	for i := 0; i < 2; i++ {
		go func() {
			for {
				driver.Send("LLEN jobs")
				time.Sleep(time.Millisecond)
			}
		}()
	}
}
