//go:build bench

package driver

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
)

// Result is the cost of a run whose output was right.
type Result struct {
	// Micros is the CPU time for each event, in microseconds. BusySeconds is the time in which the
	// job used at least a fifth of a core; MeasureSteady puts the CPU seconds there instead. PeakMB
	// is the peak resident memory, and CheckpointMB the size of the last checkpoint.
	Micros       float64 `json:"cpu_us_per_event"`
	BusySeconds  float64 `json:"busy_seconds"`
	PeakMB       float64 `json:"peak_mb"`
	CheckpointMB float64 `json:"checkpoint_mb"`
	// Only Measure sets Counts.
	Counts
	// FinalMB is the memory at the end, and WrittenBytes the bytes per event that go to the
	// checkpoint store. Only MeasureSteady sets them.
	FinalMB      float64 `json:"final_mb,omitempty"`
	WrittenBytes float64 `json:"written_bytes_per_event,omitempty"`
	// Rows is a digest of the output, for a benchmark that compares the systems with each other.
	Rows string `json:"rows,omitempty"`
}

// median returns the run with the median CPU time. Of two in the middle, it takes the slower one.
func median(runs []Result) Result {
	sorted := slices.SortedFunc(slices.Values(runs), func(a, b Result) int { return cmp.Compare(a.Micros, b.Micros) })
	return sorted[len(sorted)/2]
}

// Results holds the latest result of each query and system.
type Results struct {
	// path is that of the result files, without the extension.
	path    string
	Machine string `json:"machine"`
	// Queries is indexed by the query, and then by the system.
	Queries map[string]map[string]Result `json:"queries"`
}

// LoadResults reads the results that earlier runs have stored under a name.
func LoadResults(t *testing.T, name string) *Results {
	all := &Results{path: testrun.File("bench-results/" + name), Queries: map[string]map[string]Result{}}
	if text, err := os.ReadFile(all.path + ".json"); !errors.Is(err, fs.ErrNotExist) {
		must(t, errors.Join(err, json.Unmarshal(text, all)))
	}
	all.Machine = proc.Machine()
	must(t, os.MkdirAll(filepath.Dir(all.path), 0o750))
	return all
}

// TakeTurns measures a query on each system, as often as RUNS says, and stores the median run of
// each. The speed of a virtual machine drifts within minutes. The systems therefore alternate, so
// that the runs that are compared are close in time.
func (all *Results) TakeTurns(
	t *testing.T, query string, systems []string, measure func(t *testing.T, system string) Result,
) {
	if all.Queries[query] == nil {
		all.Queries[query] = map[string]Result{}
	}

	order, runs := slices.Clone(systems), map[string][]Result{}
	for range testrun.Number(t, "RUNS", 1) {
		for _, name := range order {
			t.Run(name+"/"+query, func(t *testing.T) {
				delete(all.Queries[query], name) // an earlier result must not stand in for a run that fails
				got := measure(t, name)
				t.Logf("%.2f µs per event, busy for %.1f s, %.0f MB of memory, a checkpoint of %.1f MB",
					got.Micros, got.BusySeconds, got.PeakMB, got.CheckpointMB)
				runs[name] = append(runs[name], got)
				all.Queries[query][name] = median(runs[name])
			})
		}
		slices.Reverse(order) // the first run of a query tends to be the slowest
	}

	text, err := json.MarshalIndent(all, "", " ")
	must(t, err)
	all.WriteFile(t, ".json", string(text))
}

// WriteFile writes the result file that has an extension such as ".md".
func (all *Results) WriteFile(t *testing.T, extension, content string) {
	must(t, os.WriteFile(all.path+extension, []byte(content), 0o600))
}
