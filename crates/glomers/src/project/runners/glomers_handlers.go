package glomers_marks

import (
	"net/http"
	"net/http/httptest"
)

// Serve replaces `handler.ServeHTTP(response, request)` in test code. Its mark has the request and
// the status that a socket would have had.
func Serve(serve func(http.ResponseWriter, *http.Request), response http.ResponseWriter, request *http.Request) {
	recorder, isRecorder := response.(*httptest.ResponseRecorder)
	if !isRecorder || request == nil || request.URL == nil || !isOutermost(3) {
		serve(response, request)
		return
	}
	path := request.URL.EscapedPath()
	if path == "" {
		path = "/"
	}
	mark, status := begin(request.Method+" "+path), http.StatusInternalServerError
	defer func() { mark.end(status, "") }()
	serve(response, request)
	status = recorder.Code
}
