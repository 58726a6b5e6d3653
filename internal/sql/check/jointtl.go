package check

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// anyTable is the name in STATE_TTL that messages suggest for a GROUP BY or a top-N.
const anyTable = "table"

// ttlEntries returns the arguments of all STATE_TTL hints.
func ttlEntries(hints []syntax.Hint) (entries []syntax.Option) {
	for _, h := range hints {
		if strings.EqualFold(h.Name.Text, "STATE_TTL") {
			entries = append(entries, h.Args...)
		}
	}
	return entries
}

// sideTTL returns the TTL of a side of a regular join, which reads in. The session's TTL leaves
// out a table that does not grow with a stream: its rows stay valid until they are deleted.
func sideTTL(b *builder, q fromContext, side *Side, in *input) (ttl string) {
	if side.Grows() {
		ttl = cmp.Or(b.session.TTL, in.ttl)
	}
	return hintedTTL(b, q, in.alias, ttl)
}

// hintedTTL returns the TTL that STATE_TTL gives to an input of a join, or else ttl.
func hintedTTL(b *builder, q fromContext, alias, ttl string) string {
	for _, entry := range ttlEntries(q.hints) {
		if strings.EqualFold(entry.Key, alias) {
			ttl, b.joinHints[entry.Pos] = connector.Duration(entry, b.Report), true
		}
	}
	return ttl
}

// requireHintedTables refuses an entry of STATE_TTL that names no input of a regular join.
func requireHintedTables(b *builder, s *syntax.Select, in *input) {
	if s.From == nil || s.From.Join == nil || in.Join == nil || in.Join.Kind != Regular {
		return
	}
	for _, entry := range ttlEntries(s.Hints) {
		if entry.Key != anyTable {
			b.find("table", syntax.Name{Pos: entry.Pos, Text: entry.Key}, append(slices.Clone(in.names.tables), anyTable))
		}
	}
}

// longerTTL returns the longer of two results of connector.Duration, which may be empty.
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
