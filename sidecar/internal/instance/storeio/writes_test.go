package storeio

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
)

// failingStore is the tries of a write: it fails with each of the errors, then succeeds.
func failingStore(errs ...error) (try func(context.Context) error, tries *int) {
	tries = new(int)
	return func(context.Context) error {
		*tries++
		if *tries > len(errs) {
			return nil
		}
		return errs[*tries-1]
	}, tries
}

func newStoreWrites() (*Writes, *bytes.Buffer) {
	var log bytes.Buffer
	return &Writes{path: "/checkpoints", state: "/state", logger: slog.New(slog.NewTextHandler(&log, nil))}, &log
}

func TestAFullStoreIsTriedAgain(t *testing.T) {
	w, log := newStoreWrites()
	full := &fs.PathError{Op: "write", Path: "/checkpoints/x", Err: syscall.ENOSPC}
	try, tries := failingStore(full, full, syscall.EROFS)
	var during jobstatus.Status
	err := w.Write(t.Context(), "the manifest of checkpoint 7", func(ctx context.Context) error {
		w.Fill(&during)
		return try(ctx)
	})
	if err != nil || *tries != 4 {
		t.Fatalf("%d tries, error %v", *tries, err)
	}
	if s := during.Store; s.Retries != 3 || s.FailingSince.IsZero() ||
		!strings.Contains(s.Error, "the manifest of checkpoint 7") ||
		!strings.Contains(s.Error, "/checkpoints in 3 tries") || !strings.Contains(s.Error, "read-only") {
		t.Errorf("while it fails: %+v", s)
	}
	var after jobstatus.Status
	w.Fill(&after)
	if after.Store.Retries != 3 || after.Store.Error != "" || !after.Store.FailingSince.IsZero() {
		t.Errorf("afterwards: %+v", after.Store)
	}
	if n := strings.Count(log.String(), "\n"); n != 2 {
		t.Errorf("%d lines for one outage:\n%s", n, log)
	}
}

// TestAWriteWithALimitIsGivenUp expects an error that is not permanent, because another instance
// may be able to reach the store.
func TestAWriteWithALimitIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := newStoreWrites()
		w.limit = time.Millisecond
		var failed *failure.StoreError
		err := w.Write(t.Context(), "state", func(context.Context) error { return syscall.EIO })
		if !errors.As(err, &failed) || failed.Final() || failed.Tries < 2 || failure.CauseOf(err) != jobstatus.CauseStore {
			t.Errorf("%v", err)
		}
	})
}

// TestAFullStateFolderIsNotTheStore: who frees space in the wrong place waits for nothing.
func TestAFullStateFolderIsNotTheStore(t *testing.T) {
	for _, full := range []error{
		fmt.Errorf("3 MiB are free in /state/a, which needs 16: %w", statestore.ErrNoSpace),
		fmt.Errorf("writing: %w", &fs.PathError{Op: "write", Path: "/state/a/000004.sst", Err: syscall.ENOSPC}),
	} {
		w, log := newStoreWrites()
		try, _ := failingStore(full)
		var during *failure.StoreError
		err := w.Write(t.Context(), "state", func(ctx context.Context) error {
			during = w.Failure()
			return try(ctx)
		})
		if err != nil || during == nil {
			t.Fatalf("%v: error %v, meanwhile %v", full, err, during)
		}
		if text := during.Error(); !strings.Contains(text, "in state.dir, /state") ||
			!strings.HasSuffix(text, "free some space there") ||
			strings.Contains(text, "checkpoint") {
			t.Error(text)
		}
		if n := strings.Count(log.String(), "state.dir "); n != 2 || strings.Contains(log.String(), "checkpoint") {
			t.Errorf("the log does not tell twice of state.dir:\n%s", log)
		}
	}
}

func TestWhatLastsIsNotTriedAgain(t *testing.T) {
	for _, c := range []struct {
		err   error
		final bool
		cure  string
	}{
		{&fs.PathError{Op: "open", Path: "x", Err: syscall.EACCES}, true, "give the user of this process write permission"},
		{fmt.Errorf("%w: broken", task.ErrStateLost), false, ""},
	} {
		w, log := newStoreWrites()
		try, tries := failingStore(c.err, c.err)
		err := w.Write(t.Context(), "the manifest of checkpoint 7", try)
		var store *failure.StoreError
		if !errors.As(err, &store) || !errors.Is(err, c.err) || *tries != 1 {
			t.Errorf("%v: %d tries, error %v", c.err, *tries, err)
			continue
		}
		if failure.IsFinal(err) != c.final || !strings.Contains(err.Error(), c.cure) || log.Len() > 0 {
			t.Errorf("final %t, %v\n%s", failure.IsFinal(err), err, log)
		}
	}
}

func TestTheEndOfAnAttemptEndsTheTries(t *testing.T) {
	w, _ := newStoreWrites()
	ctx, cancel := context.WithCancelCause(t.Context())
	over := errors.New("over")
	err := w.Write(ctx, "the manifest of checkpoint 7", func(context.Context) error {
		cancel(over)
		return syscall.ENOSPC
	})
	if !errors.Is(err, over) {
		t.Errorf("error %v", err)
	}
	cancelled, stop := context.WithCancelCause(t.Context())
	_ = w.Write(cancelled, "the manifest of checkpoint 8", func(context.Context) error {
		if w.Failure() != nil {
			stop(over)
		}
		return syscall.ENOSPC
	})
	if f := w.Failure(); f == nil || f.What != "the manifest of checkpoint 8" || !errors.Is(f, syscall.ENOSPC) {
		t.Errorf("what failed is not known any more: %v", f)
	}
}

func TestEveryInstanceNamesTheDirectoryThatFails(t *testing.T) {
	for path, want := range map[string]string{
		"/state/x": "The state directory", "/checkpoints/x": "The checkpoint store",
	} {
		running := func(instance string) *jobstatus.Status {
			return &jobstatus.Status{Identity: jobstatus.Identity{Instance: instance}, State: jobstatus.Running}
		}
		expect := func(s jobstatus.Status, rest string) {
			t.Helper()
			if got := jobstatus.Complete(s).Verdict.Findings[0].Text; !strings.HasPrefix(got, want+rest) {
				t.Errorf("%s fails, and instance %s says: %s", path, s.Instance, got)
			}
		}

		w, _ := newStoreWrites()
		w.failed(&failingWrite{since: time.Now()}, &fs.PathError{Op: "write", Path: path, Err: syscall.ENOSPC})
		failing := running("a")
		w.Fill(failing)
		expect(*failing, " is failing:")
		expect(running("worker").Within(failing), " is failing at instance a:")

		coordinator := running("coordinator")
		coordinator.AddShare(failing)
		expect(*coordinator, " is failing at instance a:")
		expect(running("worker").Within(coordinator), " is failing at instance a:")
	}
}
