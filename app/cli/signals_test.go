package cli

import (
	"errors"
	"log/slog"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestACopyOfTheFirstSignalIsIgnored sends SIGTERM twice, as the program timeout does.
func TestACopyOfTheFirstSignalIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals, ended, drains := make(chan os.Signal), make(chan error, 1), 0
		s := &stopper{signals, make(chan struct{}), slog.New(slog.DiscardHandler)}
		go func() { ended <- s.obey(t.Context(), func() { drains++ }) }()
		signals <- syscall.SIGTERM
		time.Sleep(10 * time.Millisecond)
		signals <- syscall.SIGTERM
		synctest.Wait()
		if len(ended) > 0 || drains != 1 {
			t.Fatalf("after a repeated signal: ended %v, %d drains", len(ended) > 0, drains)
		}
		time.Sleep(repeatWindow)
		signals <- syscall.SIGTERM
		if err := <-ended; !errors.Is(err, errHurried) {
			t.Errorf("after a later signal: %v", err)
		}
	})
}
