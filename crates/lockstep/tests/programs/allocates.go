// An endless loop that allocates. The garbage collector waits now and then, so the clock advances slowly.
package main

var kept [1000][]byte

func main() {
	for n := 0; ; n++ {
		kept[n%len(kept)] = make([]byte, 1000)
	}
}
