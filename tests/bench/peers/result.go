package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// session is what the runs of a workload have in common: the first line of its results.
type session struct {
	Workload string    `json:"workload"`
	Title    string    `json:"title"`
	Records  int64     `json:"records,omitempty"`
	Keys     int64     `json:"keys,omitempty"`
	Began    time.Time `json:"began"`
	Machine  string    `json:"machine"`
	Versions []string  `json:"versions"`
	// Installed is the size of each system's installed files, in megabytes.
	Installed map[string]float64 `json:"installed_mb,omitempty"`
}

// result describes one run. It is one line of the results file.
type result struct {
	System string `json:"system"`
	// Asked is the configured commit interval, in milliseconds.
	Asked int64 `json:"interval_ms,omitempty"`
	// Void says why the run does not count.
	Void string `json:"void,omitempty"`
	// Done is the share of the records after which the run was cut short, or 0 for a complete run.
	Done float64 `json:"done,omitempty"`
	figures
	latency
	outage
	// PeakMB is the peak resident memory. FirstCommit is the seconds from exec to the first
	// committed record.
	PeakMB      float64 `json:"peak_mb,omitempty"`
	FirstCommit float64 `json:"first_commit_s,omitempty"`
	// Checkpoint is the mean checkpoint duration in seconds, as the system reports it. Weir
	// measures until the commit, and Flink until all subtasks have acknowledged. Acknowledged uses
	// Flink's definition for both.
	Checkpoint   float64 `json:"checkpoint_s,omitempty"`
	Acknowledged float64 `json:"acknowledged_s,omitempty"`
	// Stolen is how many cores the host of a virtual machine took away during the run.
	Stolen float64 `json:"stolen_cores,omitempty"`
	// Load is the machine's load average over a minute before the run.
	Load float64   `json:"load"`
	At   time.Time `json:"at"`
}

// report has the results of a workload, which are stored in a file in dir.
type report struct {
	session
	results []result
	dir     string
}

func resultFile(dir, workload string) string { return filepath.Join(dir, "w"+workload+".jsonl") }

// before returns the stored session and results of a workload, so that runs can be added. If their
// machine, record count or versions differ from those of s, it returns s and no results.
func before(dir string, s session) (session, []result, error) {
	r, err := readReport(dir, s.Workload)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s, nil, nil
	case err != nil:
		return s, nil, err
	case r.Machine != s.Machine || r.Records != s.Records || !slices.Equal(r.Versions, s.Versions):
		fmt.Fprintf(os.Stderr, "peers: workload %s begins anew: its results are of %d records, %s, %s\n",
			s.Workload, r.Records, r.Machine, r.Versions)
		return s, nil, nil
	}
	return r.session, r.results, nil
}

// add appends a result and rewrites the file. Nothing else writes the file, so the results of an
// earlier session are not lost until the new session has a result.
func (r *report) add(one result) error {
	r.results = append(r.results, one)
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	err := lines.Encode(r.session)
	for _, one := range r.results {
		err = errors.Join(err, lines.Encode(one))
	}
	if err = errors.Join(err, os.MkdirAll(r.dir, 0o755)); err != nil {
		return err
	}
	file := resultFile(r.dir, r.Workload)
	if err := os.WriteFile(file+".part", text.Bytes(), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".part", file) // atomic, so the file is always complete
}

// readReport reads what was measured before.
func readReport(dir, workload string) (*report, error) {
	f, err := os.Open(resultFile(dir, workload))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, d := &report{dir: dir}, json.NewDecoder(f)
	if err := d.Decode(&r.session); err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	for d.More() {
		var one result
		if err := d.Decode(&one); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name(), err)
		}
		r.results = append(r.results, one)
	}
	return r, nil
}

// load is the machine's load average over a minute.
func load() (v float64) {
	text, _ := os.ReadFile("/proc/loadavg")
	_, _ = fmt.Sscan(strings.TrimSpace(string(text)), &v) // 0 without /proc/loadavg
	return v
}
