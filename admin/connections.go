package admin

import (
	"net"
	"net/http"
	"sync/atomic"
)

// maxKeptConnections is the number of open connections above which the server closes each
// connection after its response. Otherwise the idle connections that client applications keep in
// their pools could reach maxConnections, and lock out health probes and metrics scrapers.
const maxKeptConnections = maxConnections / 2

// connections counts the open connections of a server.
type connections struct {
	open atomic.Int64
	// extra raises each limit on the number of connections. It is the number of connections that
	// clients of views may hold for long, to follow changes or to wait for a checkpoint.
	extra int64
}

func (c *connections) exceed(limit int64) bool { return c.open.Load() > limit+c.extra }

// note keeps the count up to date. It is the ConnState hook of the http.Server.
func (c *connections) note(_ net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		c.open.Add(1)
	case http.StateClosed, http.StateHijacked:
		c.open.Add(-1)
	case http.StateActive, http.StateIdle:
	}
}

// closeByDefault closes the connection after each response, unless the handler calls keepAlive.
// A client without access therefore cannot hold connections.
func closeByDefault(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		next.ServeHTTP(w, r)
	})
}

// keepAlive lets an authorized client use its connection again, if there is room.
func (c *connections) keepAlive(w http.ResponseWriter) {
	if !c.exceed(maxKeptConnections) {
		w.Header().Del("Connection")
	}
}
