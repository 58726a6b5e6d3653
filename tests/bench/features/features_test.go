//go:build bench

package features

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/bench/proc"
)

// A measure does the work of a row for the size of a trial, and returns the CPU seconds.
type measure func(trial) float64

// row is a feature with its bound.
type row struct {
	name string
	// baseline is the name of a row or a tool, ownSmallSize, or empty for a row without a bound.
	baseline string
	bound    float64
	measure  measure
}

const ownSmallSize = "its small size"

// section has rows with the same unit and size.
type section struct {
	unit string
	// size is the number of units in the large input.
	size int
	rows []row
	// tools are the baselines that are not Weir.
	tools map[string]measure
}

// sections returns all rows. Those of a view come late, because their jobs run until the end.
func sections(records int) []section {
	return slices.Concat(
		formatSections(records), functionSections(records), stateSections(records), fileSections(records),
		httpSections(records), databaseSections(records), commandSections(records), scriptSections(),
		viewSections(records),
	)
}

func TestFeatures(t *testing.T) {
	r := newRig(t)
	all := sections(r.records)
	isChosen := chooseRows(t, all)

	var table strings.Builder
	for _, s := range all {
		for _, w := range s.rows {
			if !isChosen[w.name] {
				continue
			}
			t.Run(w.name, func(t *testing.T) { table.WriteString(r.compare(t, all, s, w)) })
		}
	}
	fmt.Printf("\n%s\n\n| Row | Unit | µs per further unit | Baseline | µs | Ratio | Bound |\n"+
		"|---|---|--:|---|--:|--:|--:|\n%s\n", proc.Machine(), &table)
}

// chooseRows returns the names that ROWS selects.
func chooseRows(t *testing.T, all []section) map[string]bool {
	chosen := map[string]bool{}
	for _, pattern := range driver.Chosen("ROWS", "*") {
		found := false
		for _, s := range all {
			for _, w := range s.rows {
				if matches, _ := path.Match(pattern, w.name); matches { // a malformed pattern matches nothing
					chosen[w.name], found = true, true
				}
			}
		}
		if !found {
			t.Fatalf("ROWS: no row matches %q", pattern)
		}
	}
	return chosen
}

// compare checks the bound of a row, and returns its line of the table.
func (r *rig) compare(t *testing.T, all []section, s section, w row) string {
	cost := r.further(t, s, w)
	line := fmt.Sprintf("| %s | %s | %.1f |", w.name, s.unit, cost)
	if w.baseline == "" {
		return line + " | | | |\n"
	}

	base := r.baseline(t, all, s, w)
	t.Logf("%.1f µs against %.1f µs", cost, base)
	ratio := fmt.Sprintf("%.2f", cost/base)
	switch {
	case cost <= 0 || base <= 0:
		t.Error("the noise exceeds the cost: raise RECORDS, and use an idle machine")
	case cost/base > w.bound:
		t.Errorf("%s times the baseline %q, want at most %g", ratio, w.baseline, w.bound)
		ratio = "**" + ratio + "**"
	}
	return fmt.Sprintf("%s %s | %.1f | %s | %g |\n", line, w.baseline, base, ratio, w.bound)
}

// baseline returns the microseconds for each unit with which a row is compared.
func (r *rig) baseline(t *testing.T, all []section, s section, w row) float64 {
	if w.baseline == ownSmallSize {
		return r.micros(t, w.name, w.measure, s.size/10) / float64(s.size/10)
	}
	for _, other := range all {
		if tool, found := other.tools[w.baseline]; found {
			return r.micros(t, w.baseline, tool, other.size) / float64(other.size)
		}
		if i := slices.IndexFunc(other.rows, func(o row) bool { return o.name == w.baseline }); i >= 0 {
			return r.further(t, other, other.rows[i])
		}
	}
	t.Fatalf("there is no baseline %q", w.baseline)
	return 0
}

// further returns the microseconds for each unit by which the large input exceeds the small one.
func (r *rig) further(t *testing.T, s section, w row) float64 {
	small := r.micros(t, w.name, w.measure, s.size/10)
	return (r.micros(t, w.name, w.measure, s.size) - small) / float64(s.size-s.size/10)
}

// micros returns the microseconds of a measure, which runs only once for each size.
func (r *rig) micros(t *testing.T, name string, m measure, size int) float64 {
	x := trial{rig: r, t: t, n: size}
	return 1e6 * perSize(x, "cost of "+name, func() float64 { return m(x) })
}

func system() string { return cmp.Or(os.Getenv("SYSTEM"), "weir") }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
