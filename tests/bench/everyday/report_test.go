//go:build bench

package everyday

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/tests/bench/driver"
)

// tables compares each version of Weir with Flink, and the working tree with the other versions.
func tables(all *driver.Results, scripts []*script) string {
	ran, groups := map[string]driver.Result{}, map[string][]*script{}
	for _, s := range scripts {
		maps.Copy(ran, all.Queries[s.name])
		groups[s.group()] = append(groups[s.group()], s)
	}

	var text strings.Builder
	systems := slices.Sorted(maps.Keys(ran))
	for _, weir := range systems {
		for _, other := range systems {
			if isCompared(weir, other) {
				text.WriteString(table(all, "Open scripts", groups["open"], weir, other))
				text.WriteString(table(all, "Scripts that are set aside", groups["aside"], weir, other))
				text.WriteString(table(all, "Long scripts", groups["long"], weir, other))
				text.WriteString(table(all, "Long scripts that are set aside", groups["long-aside"], weir, other))
			}
		}
	}
	return text.String()
}

// isCompared leaves out two systems that differ in both their version and their settings, and Weir
// with mini-batches against Flink without them.
func isCompared(weir, other string) bool {
	kind := driver.KindOf(weir)
	switch {
	case !strings.HasPrefix(kind, "weir"):
		return false
	case strings.HasPrefix(other, "weir"):
		isOtherKind := weir == "weir" && other == driver.KindOf(other)
		return other != weir && (isOtherKind || weir == driver.KindOf(other))
	case kind == driver.WeirMiniBatch:
		return other == driver.FlinkMiniBatch
	}
	return kind == "weir"
}

// table compares the digests again, because the two results of a script may come from separate runs.
func table(all *driver.Results, title string, scripts []*script, weir, other string) string {
	var pairs []driver.Pair
	var omitted []string
	for _, s := range scripts {
		p := driver.Pair{Query: s.name, Weir: all.Queries[s.name][weir], Other: all.Queries[s.name][other]}
		if p.Weir.Rows != "" && p.Weir.Rows == p.Other.Rows {
			pairs = append(pairs, p)
		} else {
			omitted = append(omitted, s.name)
		}
	}
	if len(scripts) == 0 {
		return ""
	}

	text := fmt.Sprintf("## %s: %s and %s\n\n%s\n%s\n",
		title, weir, other, driver.Table(other, pairs), driver.CountsTable(other, pairs))
	if len(omitted) > 0 {
		text += fmt.Sprintf("These scripts lack a result, or their rows differ: %s.\n\n", strings.Join(omitted, ", "))
	}
	return text
}
