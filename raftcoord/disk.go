package raftcoord

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

var (
	// ErrDisk means that a write to the Raft log failed or timed out. It is fatal, because a server
	// that continued could forget its votes and acknowledged entries.
	ErrDisk  = errors.New("the disk of the Raft directory has failed")
	errInUse = errors.New("the Raft directory is in use by another process")
)

// logStore is what keeps the log and the votes.
type logStore interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// openLog opens the log below dir.
func openLog(dir string) (logStore, error) {
	path := filepath.Join(dir, "log")
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("log of Raft: %w", err)
	}
	return openBoltLog(path)
}

// lockDir keeps other processes out until the file is closed.
func lockDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("directory of Raft: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("directory of Raft: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil { //nolint:gosec // a descriptor fits
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, errInUse), f.Close())
	}
	return f, nil
}

// watchedLog reports failed writes and tracks the age of pending ones. Raft alone would keep a
// leader whose disk hangs, because heartbeats need no disk.
type watchedLog struct {
	logStore
	failed func(error)
	// begun is called when the first log entry or vote has been stored. It sets identity.Begun, by
	// which a later start detects a lost log. Storing only a term does not count.
	begun func() error
	first sync.Once
	mu    struct {
		sync.Mutex
		// started has the start of each pending write, by a serial number. next is the next number.
		next    int
		started map[int]time.Time
	}
}

func watch(store logStore, failed func(error), begun func() error) *watchedLog {
	w := &watchedLog{logStore: store, failed: failed, begun: begun}
	w.mu.started = make(map[int]time.Time)
	return w
}

// StoreLog implements raft.LogStore.
func (w *watchedLog) StoreLog(log *raft.Log) error {
	return w.begin(w.timed("log", func() error { return w.logStore.StoreLog(log) }))
}

// StoreLogs implements raft.LogStore.
func (w *watchedLog) StoreLogs(logs []*raft.Log) error {
	return w.begin(w.timed("log", func() error { return w.logStore.StoreLogs(logs) }))
}

// DeleteRange implements raft.LogStore.
func (w *watchedLog) DeleteRange(first, last uint64) error {
	return w.timed("truncation", func() error { return w.logStore.DeleteRange(first, last) })
}

// Set implements raft.StableStore.
func (w *watchedLog) Set(key, value []byte) error {
	return w.begin(w.timed("vote", func() error { return w.logStore.Set(key, value) }))
}

// SetUint64 implements raft.StableStore.
func (w *watchedLog) SetUint64(key []byte, value uint64) error {
	return w.timed("term", func() error { return w.logStore.SetUint64(key, value) })
}

// begin calls begun after the first successful write. A failure of begun stops the server, but the
// write still counts as successful.
func (w *watchedLog) begin(err error) error {
	if err == nil {
		w.first.Do(func() {
			if err := w.begun(); err != nil {
				w.failed(err)
			}
		})
	}
	return err
}

// timed runs write, and lists it as pending meanwhile. It reports an error to w.failed as ErrDisk.
// what names the written data in that error.
func (w *watchedLog) timed(what string, write func() error) error {
	w.mu.Lock()
	id := w.mu.next
	w.mu.next++
	w.mu.started[id] = time.Now()
	w.mu.Unlock()
	err := write()
	w.mu.Lock()
	delete(w.mu.started, id)
	w.mu.Unlock()
	if err != nil {
		w.failed(fmt.Errorf("%w: writing the %s: %w", ErrDisk, what, err))
	}
	return err
}

// oldest returns the age of the oldest pending write.
func (w *watchedLog) oldest(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var longest time.Duration
	for _, since := range w.mu.started {
		longest = max(longest, now.Sub(since))
	}
	return longest
}
