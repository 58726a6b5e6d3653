package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestRetireNeedsConfirmation(t *testing.T) {
	r, file := ranOnce(t)
	run := func(wantFiles bool, args ...string) {
		t.Helper()
		r.start(args...)
		status := r.ended(time.Minute)
		if _, err := os.Stat(filepath.Join(r.store, r.job)); status != exitFine || (err == nil) != wantFiles {
			t.Fatalf("%q: status %d, checkpoints: %v\n%s", args, status, err, r.logged())
		}
	}

	r.start("retire", file)
	confirmed := r.decides(r.job + "-weir-ledger")
	run(true, "retire", file, "--dry-run", "--yes")
	run(false, confirmed...)
	r.awaitCopies()
}
