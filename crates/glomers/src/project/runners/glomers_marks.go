// Package glomers_marks marks the outermost calls from test code into the project. A mark is an
// exchange of HTTP that the process has with itself: the request before the call, and the reply
// after it.
package glomers_marks

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"time"
)

// A call that takes less virtual time has sent no request. A function loses its marks after this
// many such calls, until one takes longer.
const (
	instant         = 100 * time.Microsecond
	maxInstantCalls = 32
	hasWaited       = -1
)

var (
	_, thisFile, _, _ = runtime.Caller(0)
	module            = strings.TrimSuffix(thisFile, "glomers_marks/marks.go")
	// Whether each return address is in test code.
	callers sync.Map

	lock         sync.Mutex
	listener     net.Listener
	instantCalls = map[string]int{}
)

type mark struct{ client, server net.Conn }

// A Call is one from test code. Its mark may be nil.
type Call struct {
	name  string
	mark  *mark
	start time.Time
}

// Begin is the first statement of a function. It returns nil unless this call enters the project.
func Begin(name string) *Call {
	var caller [1]uintptr
	runtime.Callers(3, caller[:])
	isTestCode, isKnown := callers.Load(caller[0])
	if !isKnown {
		frame, _ := runtime.CallersFrames([]uintptr{caller[0]}).Next()
		isTestCode = testFiles[strings.TrimPrefix(frame.File, module)]
		callers.Store(caller[0], isTestCode)
	}
	if !isTestCode.(bool) || !isOutermost(4) {
		return nil
	}

	call := &Call{name: name}
	lock.Lock()
	hasMarks := instantCalls[name] < maxInstantCalls
	lock.Unlock()
	if hasMarks {
		call.mark = begin("CALL /" + name)
	}
	call.start = time.Now()
	return call
}

// End takes the function's error, if it returns one.
func (call *Call) End(result *error) {
	if call == nil {
		return
	}
	lock.Lock()
	if instantCalls[call.name] == hasWaited || time.Since(call.start) >= instant {
		instantCalls[call.name] = hasWaited
	} else {
		instantCalls[call.name]++
	}
	lock.Unlock()

	if result == nil || *result == nil {
		call.mark.end(200, "")
		return
	}
	text := strings.Join(strings.Fields(fmt.Sprint(*result)), " ")
	for err := *result; err != nil && len(text) < 2000; err = errors.Unwrap(err) {
		text += fmt.Sprintf("\n%T: %v", err, err)
	}
	call.mark.end(500, text)
}

// Whether the stack has neither the project nor a server, apart from its innermost frames.
func isOutermost(skipped int) bool {
	addresses := make([]uintptr, 256)
	frames := runtime.CallersFrames(addresses[:runtime.Callers(skipped, addresses)])
	for {
		frame, hasMore := frames.Next()
		file := strings.TrimPrefix(frame.File, module)
		isProject := file != frame.File && !testFiles[file] && !isDependency(file)
		if isProject || frame.Function == "net/http.(*conn).serve" {
			return false
		}
		if !hasMore {
			return true
		}
	}
}

func isDependency(file string) bool {
	return strings.HasPrefix(file, "vendor/") || strings.Contains(file, "@v")
}

// It returns nil if the process can't connect to itself. All marks share a port.
func begin(request string) *mark {
	lock.Lock()
	mark, err := connect()
	lock.Unlock()
	if err != nil {
		return nil
	}
	pass(mark.client, mark.server, request+" HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n")
	return mark
}

func connect() (ends *mark, err error) {
	if listener == nil {
		if listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, err
		}
	}
	ends = &mark{}
	if ends.client, err = net.Dial("tcp", listener.Addr().String()); err == nil {
		ends.server, err = listener.Accept()
	}
	return ends, err
}

func (mark *mark) end(status int, text string) {
	if mark != nil {
		pass(mark.server, mark.client, fmt.Sprintf("HTTP/1.1 %d \r\nContent-Length: %d\r\n\r\n%s", status, len(text), text))
		mark.client.Close()
		mark.server.Close()
	}
}

// Glomers holds the test by withholding the text.
func pass(from, to net.Conn, text string) {
	if _, err := from.Write([]byte(text)); err == nil {
		_, _ = to.Read(make([]byte, len(text)))
	}
}
