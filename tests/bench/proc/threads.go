package proc

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Threads returns the IDs of the threads of a process whose name contains part.
func Threads(pid int, part string) (ids []string) {
	dirs, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is well formed
	for _, dir := range dirs {
		if name, err := os.ReadFile(dir + "/comm"); err == nil && strings.Contains(string(name), part) {
			ids = append(ids, filepath.Base(dir))
		}
	}
	return ids
}

// UsedByThreads returns the CPU seconds of some threads of a process.
func UsedByThreads(pid int, ids []string) (seconds float64) {
	for _, id := range ids {
		used, _ := usedBy(fmt.Sprintf("/proc/%d/task/%s", pid, id))
		seconds += used
	}
	return seconds
}

// ResetPeak makes PeakMB start again from the memory that is resident now.
func ResetPeak(pid int) error {
	// The command 5 resets the peak; see proc_pid_clear_refs(5).
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0o600)
}
