// Cases that end in each way that Go can report.
package bank

import (
	"fmt"
	"os"
	"testing"
	"time"
)

var attempts int

func TestPasses(t *testing.T) { t.Log("connected") }

func TestFailsTwice(t *testing.T) {
	for _, balance := range []int{2, 3} {
		t.Errorf("got %d,\nnot 1", balance)
	}
}

func TestNoNewline(t *testing.T) {
	fmt.Print("working")
	t.Fail()
}

func TestGroup(t *testing.T) {
	t.Cleanup(func() { t.Error("money is missing") })
	t.Run("Ann Lee", func(t *testing.T) {})
	t.Run("Bob", func(t *testing.T) { t.Fatal("no reply") })
}

func TestParallel(t *testing.T) {
	for _, name := range []string{"a", "b"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			time.Sleep(20 * time.Millisecond)
			t.Error("in", name)
		})
	}
}

func TestSkipped(t *testing.T) { t.Skip("not today") }

func TestOnlyFlaky(t *testing.T) {
	if attempts++; attempts == 1 {
		t.Error("first attempt")
	}
}

func TestOnlyPanic(t *testing.T) {
	t.Run("inner", func(t *testing.T) { panic("no account") })
}

func TestOnlyExit(t *testing.T) { os.Exit(3) }

func TestOnlyHang(t *testing.T) {
	t.Log("waiting")
	time.Sleep(time.Hour)
}
