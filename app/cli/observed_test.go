package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/otlptest"
)

// TestTracesAndBackupsOfARunningJob follows both features from the pipeline file to what a user sees.
func TestTracesAndBackupsOfARunningJob(t *testing.T) {
	r, collector, dir := newRig(t), otlptest.Start(t), t.TempDir()
	headers := filepath.Join(dir, "headers")
	if err := os.WriteFile(headers, []byte("X-Tenant=a\r\nAuthorization=Bearer b\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sections := fmt.Sprintf("tracing: {endpoint: %q, sample: 1, headers_file: %q}\n"+
		"savepoints: {every: 1h, store: \"file://%s\"}\nsources:",
		collector.URL, headers, dir)
	file := r.file(append(withService(fmt.Sprintf(`url: "http://%s/"`, copyingService(t, ""))), "sources:", sections)...)
	r.produce(10)
	r.start("run", file)
	r.kafka.Until("spans of checkpoints and calls", func(context.Context) error {
		for _, name := range []string{"checkpoint", "barrier", "manifest", "commit", "call copy", "call copies"} {
			if len(collector.Named(name)) == 0 {
				return errors.New("no span " + name)
			}
		}
		return nil
	})
	if s := collector.Named("checkpoint")[0]; s.Header.Get("Authorization") != "Bearer b" ||
		s.Resource["service.name"] != "weir" {
		t.Errorf("headers %v, resource %v", s.Header, s.Resource)
	}
	var name string
	r.await("a savepoint and counted spans", func(s jobstatus.Status) bool {
		name = s.SavepointSchedule.Newest
		return name != "" && s.Tracing.Exported > 0
	})
	address, _ := r.address()
	for want, args := range map[string][]string{
		"savepoints every 1h to " + dir + ", newest " + name: {"status", "--address", address},
		" scheduled":        {"savepoint", "list", file},
		`"scheduled": true`: {"savepoint", "list", file, "-o", "json"},
		"whole: ":           {"savepoint", "inspect", file, name},
		"are reserved":      {"savepoint", "create", file, "scheduled-20000101T000000Z"},
	} {
		if _, out, errOut := weir(t, args...); !strings.Contains(squeezed(out+errOut), want) {
			t.Errorf("weir %s: no %q in\n%s%s", strings.Join(args, " "), want, out, errOut)
		}
	}
}
