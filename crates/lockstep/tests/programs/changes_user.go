// Changes the user of all its threads, and then executes a program, as `gosu` does.
package main

import "syscall"

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	must(syscall.Setgroups(nil))
	must(syscall.Setgid(65534))
	must(syscall.Setuid(65534))
	must(syscall.Exec("/bin/sh", []string{"sh", "-c", "id -u"}, syscall.Environ()))
}
