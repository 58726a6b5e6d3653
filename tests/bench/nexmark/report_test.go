//go:build bench

package nexmark

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/nexmark"
)

// result is the cost of a run whose output was right.
type result struct {
	Micros       float64 `json:"cpu_us_per_event"`
	BusySeconds  float64 `json:"busy_seconds"`
	PeakMB       float64 `json:"peak_mb"`
	CheckpointMB float64 `json:"checkpoint_mb"`
}

// median returns the run with the median CPU time. Of two in the middle, it takes the slower one.
func median(runs []result) result {
	sorted := slices.SortedFunc(slices.Values(runs), func(a, b result) int { return cmp.Compare(a.Micros, b.Micros) })
	return sorted[len(sorted)/2]
}

// results holds the latest result of each query and system.
type results struct {
	// path lacks the extension.
	path    string
	Machine string                       `json:"machine"`
	Queries map[string]map[string]result `json:"queries"`
}

func loadResults(t *testing.T, s setup) *results {
	all := &results{path: testrun.File("bench-results/" + s.name()), Queries: map[string]map[string]result{}}
	if text, err := os.ReadFile(all.path + ".json"); !errors.Is(err, fs.ErrNotExist) {
		must(t, errors.Join(err, json.Unmarshal(text, all)))
	}
	all.Machine = proc.Machine()
	must(t, os.MkdirAll(filepath.Dir(all.path), 0o750))
	return all
}

func (all *results) set(t *testing.T, query, system string, r result) {
	if all.Queries[query] == nil {
		all.Queries[query] = map[string]result{}
	}
	all.Queries[query][system] = r
	text, err := json.MarshalIndent(all, "", " ")
	must(t, err)
	for extension, content := range map[string]string{".json": string(text), ".md": all.tables(), ".svg": all.plot()} {
		must(t, os.WriteFile(all.path+extension, []byte(content), 0o600))
	}
}

// pair is Weir and another system on one query.
type pair struct {
	query       string
	weir, other result
	rocksDB     bool
}

func (p pair) ratio() float64 { return p.other.Micros / p.weir.Micros }

// pairs compares Weir's SQL with Flink's cheaper state backend.
func (all *results) pairs() (pairs []pair) {
	for _, q := range nexmark.Queries() {
		of := all.Queries[q.Name]
		p := pair{query: q.Name, weir: of[sqlSystem], other: of["flink-heap"]}
		if rocks, ran := of["flink-rocksdb"]; ran && (p.other.Micros == 0 || rocks.Micros < p.other.Micros) {
			p.other, p.rocksDB = rocks, true
		}
		if p.weir.Micros > 0 && p.other.Micros > 0 {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

func geometricMean(pairs []pair, of func(pair) float64) float64 {
	var sum float64
	for _, p := range pairs {
		sum += math.Log(of(p))
	}
	return math.Exp(sum / float64(len(pairs)))
}

// tables compares Weir's SQL with Flink and with the pipeline files, and each form with its commits.
func (all *results) tables() string {
	commits := map[string][]pair{}
	for _, q := range nexmark.Queries() {
		of := all.Queries[q.Name]
		for name, other := range of {
			base := kindOf(name)
			if name == "weir" {
				base = sqlSystem
			}
			if base != name && of[base].Micros > 0 {
				title := strings.NewReplacer(sqlSystem, "SQL", "weir", "YAML").Replace(name)
				commits[title] = append(commits[title], pair{query: q.Name, weir: of[base], other: other})
			}
		}
	}
	text := table("Flink", all.pairs())
	for _, commit := range slices.Sorted(maps.Keys(commits)) {
		text += "\n" + table(commit, commits[commit])
	}
	return text
}

func table(other string, pairs []pair) string {
	if len(pairs) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "| Query | µs per event: Weir | %[1]s | %[1]s ÷ Weir | Peak MB: Weir | %[1]s | Checkpoint MB: "+
		"Weir | %[1]s |\n", other)
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, p := range pairs {
		if p.rocksDB {
			p.query += " (RocksDB)"
		}
		fmt.Fprintf(&b, "| %s | %.2f | %.2f | %.1f | %.0f | %.0f | %.1f | %.1f |\n",
			p.query, p.weir.Micros, p.other.Micros, p.ratio(), p.weir.PeakMB, p.other.PeakMB, p.weir.CheckpointMB,
			p.other.CheckpointMB)
	}
	fmt.Fprintf(&b, "| Geometric mean | %.2f | %.2f | **%.1f** | %.0f | %.0f | | |\n",
		geometricMean(pairs, func(p pair) float64 { return p.weir.Micros }),
		geometricMean(pairs, func(p pair) float64 { return p.other.Micros }),
		geometricMean(pairs, pair.ratio),
		geometricMean(pairs, func(p pair) float64 { return p.weir.PeakMB }),
		geometricMean(pairs, func(p pair) float64 { return p.other.PeakMB }))
	return b.String()
}

// plot draws one column per query, with a line where both systems cost the same.
func (all *results) plot() string {
	const left, step, bottom, height = 50.0, 31.0, 230.0, 180.0
	pairs, most := all.pairs(), 1.0
	for _, p := range pairs {
		most = max(most, p.ratio())
	}
	var b strings.Builder
	text := func(x, y float64, anchor, s string) {
		fmt.Fprintf(&b, `<text x="%.0f" y="%.0f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, s)
	}
	b.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 810 255" font-family="sans-serif" ` +
		`font-size="12" fill="#24292f">` + "\n" +
		`<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	text(left, 20, "start", "Nexmark in SQL: Weir's events per CPU second, as a multiple of Flink's")
	for i, p := range pairs {
		x, h, color := left+step*float64(i), height*p.ratio()/most, "#0969da"
		if p.ratio() < 1 {
			color = "#bc4c00"
		}
		fmt.Fprintf(&b, `<rect x="%.0f" y="%.1f" width="23" height="%.1f" fill="%s"/>`+"\n", x, bottom-h, h, color)
		text(x+11, bottom-max(h, height/most)-4, "middle", fmt.Sprintf("%.1f", p.ratio()))
		text(x+11, bottom+15, "middle", p.query)
	}
	fmt.Fprintf(&b, `<path d="M%.0f %.1fH800" stroke="#24292f" stroke-dasharray="3"/>`+"\n", left-4, bottom-height/most)
	text(left-8, bottom-height/most+4, "end", "equal")
	return b.String() + "</svg>\n"
}
