package raftcoord

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/report/seldom"
)

// raftLogger forwards the log of hashicorp/raft, and lowers the severity of its messages. Its
// errors are typically about unreachable peers, which it retries several times a second, so they
// become rate-limited warnings. All other messages are logged at debug level. An error is also
// logged at debug level if the function expected returns true for one of its log arguments.
func raftLogger(to *slog.Logger, expected func(arg any) bool) hclog.Logger {
	from := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Debug, Output: io.Discard})
	from.RegisterSink(&slogSink{to: to, expected: expected, told: map[string]*seldom.Log{}})
	return from
}

type slogSink struct {
	to       *slog.Logger
	expected func(arg any) bool
	mu       sync.Mutex
	// told has one rate-limited log for each message text. Raft has a few dozen texts.
	told map[string]*seldom.Log
}

// Accept implements hclog.SinkAdapter.
func (s *slogSink) Accept(name string, level hclog.Level, msg string, args ...any) {
	args = append([]any{"component", name}, args...)
	if level < hclog.Error || slices.ContainsFunc(args, s.expected) {
		s.to.Log(context.Background(), slog.LevelDebug, msg, args...)
		return
	}
	s.mu.Lock()
	log := s.told[msg]
	if log == nil {
		log = &seldom.Log{}
		s.told[msg] = log
	}
	s.mu.Unlock()
	log.Warn(s.to, msg, args...)
}

// expects reports whether an argument of Raft's log shows that nothing has failed: this server is
// shutting down or handing over, or the argument names a server that has stopped gracefully.
func (n *Node) expects(arg any) bool {
	switch arg := arg.(type) {
	case raft.Server: // a transfer of the leadership ends the replication to each follower with an error
		began := n.transferred.Load()
		return began != nil && time.Since(*began) < n.opts.Heartbeat || n.StoppedGracefully(instanceOf(arg.ID))
	case raft.ServerID:
		return n.StoppedGracefully(instanceOf(arg))
	case raft.ServerAddress:
		server, _ := splitAddress(arg)
		return n.StoppedGracefully(instanceOf(server))
	}
	return n.stopping.Load() || isClosing(arg)
}

// levelAbout returns the level at which a failure of another instance is logged.
func (n *Node) levelAbout(instance string) slog.Level {
	if n.StoppedGracefully(instance) {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// isClosing reports whether arg is an error that every stop or change of an address causes.
func isClosing(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, net.ErrClosed) || errors.Is(err, errMoving))
}
