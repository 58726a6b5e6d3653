package observe_test

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/tool/certs"
	"github.com/weirstream/weir/observe"
)

// sharedLog is written by the watcher and read by the test.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestACertificateWarnsUntilItIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issue := func(life time.Duration) certs.Pair {
			_, pairs, err := certs.Make(certs.Options{
				Dir: t.TempDir(), Names: []string{"a"}, Role: "weir", Life: life, Now: time.Now(),
			})
			if err != nil {
				t.Fatal(err)
			}
			return pairs[0]
		}
		used, next := issue(8*time.Hour), issue(100*time.Hour)
		var files secret.Inventory
		files.AddTLS("cluster.tls", "", used.Cert, used.Key)
		var log sharedLog
		var c observe.Credentials
		stop := c.Watch(files, "weir-0", slog.New(slog.NewTextHandler(&log, nil)))
		defer stop()
		nothing := func() error { return nil }
		for _, step := range []struct {
			change           func() error
			after            time.Duration
			want             string
			warnings, logged int
		}{
			{nothing, 0, "cluster.tls.cert expires in 8 hours", 0, 0},
			{nothing, 7 * time.Hour, "cluster.tls.cert of instance weir-0 expires at 2000-01-01T08:00:00Z", 1, 1},
			{func() error { return os.Rename(next.Cert, used.Cert) }, time.Minute, "does not match", 2, 2},
			{nothing, time.Hour, "has expired at 2000-01-01T08:00:00Z", 2, 3},
			{func() error { return os.Rename(next.Key, used.Key) }, time.Minute, "cluster.tls.cert expires in 3 days", 0, 3},
		} {
			err := step.change()
			time.Sleep(step.after)
			synctest.Wait()
			s := jobstatus.Status{Time: time.Now()}
			c.Fill(&s)
			var shown strings.Builder
			if err := errors.Join(err, render.Status(&shown, render.Screen{}, s, nil)); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(shown.String(), step.want) || len(s.Warnings) != step.warnings ||
				strings.Count(log.String(), "WARN") != step.logged {
				t.Errorf("want %q, %d warnings and %d log lines:\n%s\n%s", step.want, step.warnings, step.logged, &shown, &log)
			}
		}
	})
}
