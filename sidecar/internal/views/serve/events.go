package serve

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/formats/viewhttp"
)

// heartbeat is the longest silence on a stream, so that proxies and clients keep it open.
const heartbeat = 10 * time.Second

// events writes server-sent events. After the first failure it writes nothing, and ctx has ended.
type events struct {
	w       http.ResponseWriter
	ctx     context.Context
	cancel  context.CancelFunc
	written time.Time
}

// openEvents begins a response that ends with ctx or serving. The handler must call end.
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
		if !stop() {
			<-interrupted
		}
		e.cancel()
		setDeadline(w, time.Second)
	}
}

func (e *events) open() bool { return e.ctx.Err() == nil }

// send changes data, which is JSON. A line break in it can only be white space.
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

func (e *events) keepAlive() {
	if time.Since(e.written) >= heartbeat {
		e.write(":\n\n")
	}
}

func (e *events) write(format string, args ...any) {
	setDeadline(e.w, writeTimeout) // before the check, so that it never undoes an interruption
	if !e.open() {
		return
	}
	if _, err := fmt.Fprintf(e.w, format, args...); err != nil || http.NewResponseController(e.w).Flush() != nil {
		e.cancel()
	}
	e.written = time.Now()
}
