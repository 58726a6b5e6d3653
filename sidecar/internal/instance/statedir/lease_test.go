package statedir

import (
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// TestWhoKeepsDying checks crash loop detection. A single crash, old crashes, and crashes before a
// graceful stop do not count.
func TestWhoKeepsDying(t *testing.T) {
	s := &settings.Settings{Job: "job", State: settings.State{Dir: t.TempDir()}}
	for n, c := range []struct{ dying, stops bool }{
		{}, {}, {dying: true}, {dying: true, stops: true}, {}, {stops: true}, {},
	} {
		l, err := openLease(s)
		if err != nil {
			t.Fatal(err)
		}
		if now := time.Now(); l.CrashLooping(now, time.Hour) != c.dying || l.CrashLooping(now.Add(3*time.Hour), time.Hour) {
			t.Errorf("process %d, after the deaths of those of %v: want %v now, and false later", n, l.died, c.dying)
		}
		if c.stops {
			l.NoteStop()
		}
		l.Release()
	}
}
