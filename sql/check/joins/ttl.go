package joins

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// anyTable is a placeholder: error messages suggest STATE_TTL('table' = ...) to set the TTL of a
// GROUP BY or a top-N. That name must therefore be accepted although no input has it.
const anyTable = "table"

// sideTTL returns the TTL of one side of a regular join. The parameter in is that side's input. A
// STATE_TTL hint takes precedence. Without one, a table that does not grow with a stream gets no TTL,
// not even the session's, because its rows stay valid until they are deleted.
func sideTTL(b *clause.Builder, q clause.Context, side *relation.Side, in *clause.Input) (ttl string) {
	if side.Grows() {
		ttl = cmp.Or(b.Session.TTL, in.TTL)
	}
	return clause.HintedTTL(b, q, in.Alias, ttl)
}

// RequireHintedTables refuses an entry of STATE_TTL that names no input of a regular join.
func RequireHintedTables(b *clause.Builder, s *syntax.Select, in *clause.Input) {
	if s.From == nil || s.From.Join == nil || in.Join == nil || in.Join.Kind != relation.Regular {
		return
	}
	for _, entry := range clause.TTLEntries(s.Hints) {
		if entry.Key != anyTable {
			b.Find("table", syntax.Name{Pos: entry.Pos, Text: entry.Key}, append(slices.Clone(in.Names.Tables), anyTable))
		}
	}
}

// longerTTL returns the longer of two results of connector.Duration, which may be empty.
// connector.Forever is the longest, although it is spelled as zero seconds.
func longerTTL(a, b string) string {
	millis := func(ttl string) float64 {
		unit := strings.TrimLeft(ttl, "0123456789")
		n, _ := strconv.ParseFloat(strings.TrimSuffix(ttl, unit), 64) // an empty TTL gives zero
		return n * map[string]float64{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": types.Day}[unit]
	}
	if a == connector.Forever || b != connector.Forever && millis(a) > millis(b) {
		return a
	}
	return b
}
