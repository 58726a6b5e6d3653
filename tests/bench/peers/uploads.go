package main

import (
	"io/fs"
	"path/filepath"
	"strings"
)

// uploads tracks the bytes written to checkpoint storage. Files get deleted, so it keeps the
// largest size seen for each path.
type uploads map[string]int64

// look scans the directories in roots, and returns the total bytes written so far.
func (u uploads) look(roots []string) (sum int64) {
	for _, root := range roots {
		_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && !unfinished(path) {
				if info, err := d.Info(); err == nil { // a file deleted meanwhile was seen by an earlier scan
					u[path] = max(u[path], info.Size())
				}
			}
			return nil
		})
	}
	for _, size := range u {
		sum += size
	}
	return sum
}

// unfinished reports whether path must not count as written state. That is a temporary file, which
// counts after it is renamed, or a file beside a log segment of a Kafka Streams changelog, such as
// an index.
func unfinished(path string) bool {
	switch ext := filepath.Ext(path); {
	case strings.Contains(path, "-changelog-"):
		return ext != ".log"
	default:
		return ext == ".tmp" || strings.Contains(filepath.Base(path), ".inprogress")
	}
}

// durable returns the directories that a system recovers its state from. For Kafka Streams those
// are the partitions of its changelog. It returns nil for a workload that only copies records,
// which has no state.
func (b *bench) durable(c cell, j job) []string {
	if !c.counts() {
		return nil
	}
	if c.program == runsStreams {
		logs, _ := filepath.Glob(filepath.Join(b.logs, "1", "data", j.app+"-*-changelog-*")) // the pattern is well formed
		return logs
	}
	return []string{j.store}
}
