package cluster

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
)

// A coordinator that stops may close the connection while the follower is still releasing its state.
func TestALostConnectionIsAWarningOnlyDuringAnAttempt(t *testing.T) {
	for cause, warns := range map[error]bool{errOver: false, io.EOF: true} {
		var out strings.Builder
		logger := slog.New(slog.NewTextHandler(&out, nil))
		o := Options{Settings: &settings.Settings{Logger: logger}, Status: status.NewTracker(logger)}
		f := newFollower(&Node{opts: o})
		f.mu.current = newAttemptRun(t.Context(), 1)
		f.mu.current.end(cause)

		if err := f.afterDisconnect(t.Context(), "weir-0", io.EOF); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(out.String(), "level=WARN"); got != warns {
			t.Errorf("a run that has ended with %q logs %q", cause, out.String())
		}
	}
}
