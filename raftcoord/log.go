package raftcoord

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/weirstream/weir/internal/report/seldom"
)

// raftLogger forwards the log of hashicorp/raft at lower levels. Its errors are typically
// unreachable peers, which it retries several times a second, so they become rate-limited warnings.
// Everything else is logged at debug level.
func raftLogger(to *slog.Logger) hclog.Logger {
	from := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Debug, Output: io.Discard})
	from.RegisterSink(&slogSink{to: to, told: map[string]*seldom.Log{}})
	return from
}

type slogSink struct {
	to *slog.Logger
	mu sync.Mutex
	// told has one rate-limited log for each message text. Raft has a few dozen texts.
	told map[string]*seldom.Log
}

// Accept implements hclog.SinkAdapter.
func (s *slogSink) Accept(name string, level hclog.Level, msg string, args ...any) {
	args = append([]any{"component", name}, args...)
	if level < hclog.Error || slices.ContainsFunc(args, expected) {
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

// expected reports whether arg is an error that every stop or change of an address causes.
func expected(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, net.ErrClosed) || errors.Is(err, errMoving))
}
