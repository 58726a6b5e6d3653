//go:build bench

package nexmark

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// results adds the tables and the plot of this benchmark.
type results struct{ *driver.Results }

// pairs compares Weir's SQL with Flink's cheaper state backend.
func (all results) pairs() (pairs []driver.Pair) {
	for _, q := range nexmark.Queries() {
		of := all.Queries[q.Name]
		p := driver.Pair{Query: q.Name, Weir: of[sqlSystem], Other: of[driver.FlinkHeap]}
		if rocks, ran := of[driver.FlinkRocksDB]; ran && (p.Other.Micros == 0 || rocks.Micros < p.Other.Micros) {
			p.Other, p.RocksDB = rocks, true
		}
		if p.Weir.Micros > 0 && p.Other.Micros > 0 {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

// tables compares Weir's SQL with Flink and with the pipeline files, and each form with its commits.
func (all results) tables() string {
	commits := map[string][]driver.Pair{}
	for _, q := range nexmark.Queries() {
		of := all.Queries[q.Name]
		for name, other := range of {
			base := driver.KindOf(name)
			if name == "weir" {
				base = sqlSystem
			}
			if base != name && of[base].Micros > 0 {
				title := titleOf(name)
				commits[title] = append(commits[title], driver.Pair{Query: q.Name, Weir: of[base], Other: other})
			}
		}
	}
	text := driver.Table("Flink", all.pairs())
	for _, commit := range slices.Sorted(maps.Keys(commits)) {
		text += "\n" + driver.Table(commit, commits[commit])
	}
	return text
}

// titleOf names a system by the form of its queries. A commit or a path after the "@" stays as it is.
func titleOf(name string) string {
	kind := driver.KindOf(name)
	form := strings.NewReplacer(sqlSystem, "SQL", "weir", "YAML").Replace(kind)
	return form + strings.TrimPrefix(name, kind)
}

// plot draws one column per query, with a line where both systems cost the same.
func (all results) plot() string {
	const left, step, bottom, height = 50.0, 31.0, 230.0, 180.0
	pairs, most := all.pairs(), 1.0
	for _, p := range pairs {
		most = max(most, p.Ratio())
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
		x, h, color := left+step*float64(i), height*p.Ratio()/most, "#0969da"
		if p.Ratio() < 1 {
			color = "#bc4c00"
		}
		fmt.Fprintf(&b, `<rect x="%.0f" y="%.1f" width="23" height="%.1f" fill="%s"/>`+"\n", x, bottom-h, h, color)
		text(x+11, bottom-max(h, height/most)-4, "middle", fmt.Sprintf("%.1f", p.Ratio()))
		text(x+11, bottom+15, "middle", p.Query)
	}
	fmt.Fprintf(&b, `<path d="M%.0f %.1fH800" stroke="#24292f" stroke-dasharray="3"/>`+"\n", left-4, bottom-height/most)
	text(left-8, bottom-height/most+4, "end", "equal")
	return b.String() + "</svg>\n"
}
