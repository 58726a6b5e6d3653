package rules

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/connect/decode"
	"github.com/weirstream/weir/topology/verb"
)

// Debezium can send a decimal as base64 or as plain text, and a source converts it before its table
// stores the row. If an edit corrects that setting, new rows are right, but the stored ones keep
// what the old setting made of them.

// StoredColumnsKeepTheirDecoding warns of each column that a source now decodes in another way than
// it did for its stored rows. It only warns, because the usual edit only names the encoding
// that those rows had anyway. If the stored decoding is unknown, it warns only of a column with a
// special encoding, such as a time in microseconds.
//
// Another form of a Protobuf field is refused, such as the name of an enum in place of its number.
// The stored rows are then sure to be misread.
func (OnStep) StoredColumnsKeepTheirDecoding(p diff.Pair, t *decision.Transition) string {
	// Both map a column to its decoding. Replaces reports whether the new one may give a value
	// another meaning.
	before, now := p.Before.ConversionsOf(p.Was.Name), p.Now.ConversionsOf(p.Is.Name)
	for _, column := range slices.Sorted(maps.Keys(now)) {
		if was, is := before[column], now[column]; was != is && decode.IsProtobufForm(was) && decode.IsProtobufForm(is) {
			return fmt.Sprintf("the column %s is stored as %s and is now read as %s; to keep the state, "+
				"leave its type as it was and convert it in the query", column, was, is)
		}
		if now[column].Replaces(before[column]) {
			t.Warn(column, verb.Kept, "new records are decoded as "+string(now[column])+
				", and the stored rows keep their values; those may be misread, now or once a query uses this column, "+
				"until you run weir rebuild")
		}
	}
	return ""
}
