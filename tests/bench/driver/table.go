//go:build bench

package driver

import (
	"fmt"
	"math"
	"strings"
)

// Pair is Weir and another system on one query.
type Pair struct {
	Query       string
	Weir, Other Result
	// RocksDB adds "(RocksDB)" to the name of the query. It is for a table in which only some rows
	// compare Weir with Flink's RocksDB backend.
	RocksDB bool
}

// Ratio returns the CPU time of the other system as a multiple of Weir's.
func (p Pair) Ratio() float64 { return p.Other.Micros / p.Weir.Micros }

func geometricMean(pairs []Pair, of func(Pair) float64) float64 {
	var sum float64
	for _, p := range pairs {
		sum += math.Log(of(p))
	}
	return math.Exp(sum / float64(len(pairs)))
}

// Table returns the pairs and their geometric means in Markdown. other is the title of the other system.
func Table(other string, pairs []Pair) string {
	if len(pairs) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "| Query | µs per event: Weir | %[1]s | %[1]s ÷ Weir | Peak MB: Weir | %[1]s | Checkpoint MB: "+
		"Weir | %[1]s |\n", other)
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, p := range pairs {
		if p.RocksDB {
			p.Query += " (RocksDB)"
		}
		fmt.Fprintf(&b, "| %s | %.2f | %.2f | %.1f | %.0f | %.0f | %.1f | %.1f |\n",
			p.Query, p.Weir.Micros, p.Other.Micros, p.Ratio(), p.Weir.PeakMB, p.Other.PeakMB, p.Weir.CheckpointMB,
			p.Other.CheckpointMB)
	}
	fmt.Fprintf(&b, "| Geometric mean | %.2f | %.2f | **%.1f** | %.0f | %.0f | | |\n",
		geometricMean(pairs, func(p Pair) float64 { return p.Weir.Micros }),
		geometricMean(pairs, func(p Pair) float64 { return p.Other.Micros }),
		geometricMean(pairs, Pair.Ratio),
		geometricMean(pairs, func(p Pair) float64 { return p.Weir.PeakMB }),
		geometricMean(pairs, func(p Pair) float64 { return p.Other.PeakMB }))
	return b.String()
}
