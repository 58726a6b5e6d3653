package cli

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// This file handles SIGTERM and SIGINT. The first signal drains a job: it commits a last checkpoint
// and stops. A second signal ends the process without waiting for that.

// errHurried ends the process at a second signal.
var errHurried = errors.New("ended by a second signal before the last checkpoint was committed; nothing is lost: " +
	"the next start resumes from " +
	"the last committed checkpoint")

// repeatWindow is the time after the first signal in which further signals count as copies of it,
// and are ignored. One request to stop often arrives twice. The Unix command timeout signals its
// child and then the child's process group. Wrappers such as npm and sudo forward a signal that the
// terminal has already sent to the whole group.
const repeatWindow = time.Second

// stopSignals returns the signals that ask the program to stop. A test can set Program.Signals to
// replace those of the operating system, so that it can run several programs in one process.
func stopSignals(ctx context.Context) (_ <-chan os.Signal, release func()) {
	if given := programOf(ctx).Signals; given != nil {
		return given, func() {}
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	return signals, func() { signal.Stop(signals) }
}

// untilSignal is signal.NotifyContext. If Program.Signals is set, the context instead ends at the
// first signal on that channel, whatever its kind.
func untilSignal(ctx context.Context, signals ...os.Signal) (context.Context, context.CancelFunc) {
	given := programOf(ctx).Signals
	if given == nil {
		return signal.NotifyContext(ctx, signals...)
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-given:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// stopper drains a job at the first signal and ends it at the second.
type stopper struct {
	signals <-chan os.Signal
	// hurried is closed at the second signal.
	hurried chan struct{}
	logger  *slog.Logger
}

// obey calls drain at the first signal. It returns errHurried at the second, or nil when ctx ends.
func (s *stopper) obey(ctx context.Context, drain func()) error {
	var first time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case sig := <-s.signals:
			if first.IsZero() {
				s.logger.Info("taking a last checkpoint; another signal ends the process at once", "signal", sig.String())
				drain()
				first = time.Now()
			} else if time.Since(first) >= repeatWindow {
				close(s.hurried)
				return errHurried
			}
		}
	}
}
