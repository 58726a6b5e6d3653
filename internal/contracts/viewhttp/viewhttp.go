// Package viewhttp has the HTTP conventions that the servers and the clients of views share.
package viewhttp

import (
	"fmt"
	"net/http"
	"strings"
)

// EventStream is the media type of server-sent events.
const EventStream = "text/event-stream"

// Reconnect begins each stream. It tells a browser's EventSource to connect again one second after
// the stream has ended.
const Reconnect = "retry: 1000\n\n"

// FailoverHeader has the value 1 in the requests of a client that repeats a failed request on
// another instance.
const FailoverHeader = "Weir-Failover"

// FailsOver reports whether the client can try another instance. If the view is not loaded yet, the
// server should then answer with an error at once, instead of making the request wait.
func FailsOver(r *http.Request) bool { return r.Header.Get(FailoverHeader) == "1" }

// WantsStream reports whether a request accepts server-sent events.
func WantsStream(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), EventStream) }

// Refusal returns the status, media type and body of the response for an error. text is the error as
// one line of JSON. An EventSource never connects again after a status other than 200. So instead of
// a 503, which is temporary, it gets a 200 with a stream whose only event is the error.
// Any request for a stream may come from an EventSource, unless it has FailoverHeader.
func Refusal(r *http.Request, status int, text []byte) (sent int, mediaType string, body []byte) {
	if status == http.StatusServiceUnavailable && WantsStream(r) && !FailsOver(r) {
		return http.StatusOK, EventStream, fmt.Appendf(nil, Reconnect+"event: refused\ndata: %s\n\n", text)
	}
	return status, "application/json", append(text, '\n')
}
