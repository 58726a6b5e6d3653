package serve

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
)

// heartbeat is the longest silence on a stream, so that proxies and clients keep it open.
const heartbeat = 10 * time.Second

// events writes server-sent events. After the first failure it writes nothing, and ctx has ended.
type events struct {
	w      http.ResponseWriter
	ctx    context.Context
	cancel context.CancelFunc
	// written is the time of the last write.
	written time.Time
}

// openEvents begins a response of server-sent events. It ends when ctx ends, or when serving does,
// which means that the server shuts down. The handler must call end.
func openEvents(ctx, serving context.Context, w http.ResponseWriter) (e *events, end func()) {
	setContentType(w, viewhttp.EventStream)
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	w.Header().Set("Connection", "close")

	e = &events{w: w}
	e.ctx, e.cancel = context.WithCancel(ctx)
	interrupted := make(chan struct{})
	stop := context.AfterFunc(serving, func() {
		defer close(interrupted)
		e.cancel()
		setDeadline(w, time.Second) // a client that does not read must not delay the shutdown
	})
	e.write(viewhttp.Reconnect)
	return e, func() {
		// If the interruption has begun, it must end before the handler returns, because it uses w.
		if !stop() {
			<-interrupted
		}
		e.cancel()
		setDeadline(w, time.Second)
	}
}

func (e *events) open() bool { return e.ctx.Err() == nil }

// send sends an event with data, which is JSON. A line break would end the event's data, and in
// JSON it can only be white space. So send replaces line breaks by spaces, in place.
func (e *events) send(name string, data []byte) {
	for i, c := range data {
		if c == '\n' || c == '\r' {
			data[i] = ' '
		}
	}
	e.write("event: %s\ndata: %s\n\n", name, data)
}

// sendWithID sends an event with an ID. data must be one line. An empty id makes the client forget
// the last one.
func (e *events) sendWithID(name, id string, data []byte) {
	e.write("event: %s\nid: %s\ndata: %s\n\n", name, id, data)
}

// keepAlive sends an empty comment if the stream has been silent for a heartbeat.
func (e *events) keepAlive() {
	if time.Since(e.written) >= heartbeat {
		e.write(":\n\n")
	}
}

// write sends text at once. It ends the stream if that fails, or takes longer than writeTimeout.
func (e *events) write(format string, args ...any) {
	// A shutdown cancels e.ctx and then sets a short deadline. If the long deadline were set after
	// the check of e.ctx, it could replace the short one, and the write could delay the shutdown.
	setDeadline(e.w, writeTimeout)
	if !e.open() {
		return
	}
	if _, err := fmt.Fprintf(e.w, format, args...); err != nil || http.NewResponseController(e.w).Flush() != nil {
		e.cancel()
	}
	e.written = time.Now()
}
