// Package filelock lets the processes of a test run take turns.
package filelock

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Wait creates a file with its directory, and waits until nobody else has locked it. Closing the
// result releases the lock.
func Wait(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		lock.Close()
		return nil, fmt.Errorf("locking %s: %w", path, err)
	}
	return lock, nil
}
