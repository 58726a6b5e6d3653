package scaffold

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
)

// Warnings returns the ways in which the table loses or fails on data of the sample.
func (t *Table) Warnings() (list []Warning) {
	if t.leftOut > 0 {
		list = append(list, Warning{
			fmt.Sprintf("%d of the fields have no column, because their names are rare, unusable or may be data", t.leftOut),
			"find them with weir tail, and add those that you need",
		})
	}
	if slices.ContainsFunc(t.columns, func(c column) bool { return c.changes() != nil }) {
		list = append(list, Warning{
			"some columns do not keep every sampled value as it is",
			"read the comments beside them, and change the types where that matters",
		})
	}
	if t.isSampled && t.isOfDatabase() {
		list = append(list, Warning{
			"the events have no schema, so a date or a time can look like a BIGINT, and a decimal like a STRING",
			"give such columns the types that they have in the database; a decimal in base64 also needs " +
				"'weir.encoding.decimal' = 'precise', and a time 'weir.encoding.time' with the time.precision.mode",
		})
	}
	if w := t.UnfitWarning(); w != nil {
		// The default fix names the keys of a pipeline file. If a script alone can read the topic, the
		// fix must name the options of its table instead.
		if !t.NeedsPipeline() {
			w.Fix = "set 'weir.on_error' to 'drop', or to 'dead_letter' with a topic in 'weir.dead_letter'"
		}
		list = append(list, *w)
	}
	if t.isSampled && slices.ContainsFunc(t.columns, func(c column) bool { return c.Type.Holds(types.Decimal) }) {
		list = append(list, Warning{
			"the sample has decided the places of each DECIMAL, and a number with more places is rounded",
			"raise the scale if the topic can have such numbers",
		})
	}
	if filter := t.Filter(); filter != "" {
		list = append(list, Warning{
			"a deleted row stays in the table, with the mark " + deletedMark, "read the table with WHERE " + filter,
		})
	}
	return append(list, t.keyWarnings()...)
}

// keyWarnings tells if it is uncertain whether the topic is a stream or a table.
func (t *Table) keyWarnings() []Warning {
	switch {
	case (t.isDebezium() || t.hasUpserts) && !t.hasPrimaryKey():
		return []Warning{{
			"the topic has changing rows, but its sampled keys do not tell which columns identify a row",
			"declare them as the PRIMARY KEY, also in the table that you write to",
		}}
	// The topic is certainly a table.
	case t.isDebezium(), t.isCompacted():
	case t.hasUpserts:
		return []Warning{{
			"the sample suggests rows that change, so a query sees only the last row of each key",
			"if every record counts, use 'connector' = 'kafka' with 'key.fields' in place of the PRIMARY KEY",
		}}
	case t.MayBeCompacted():
		return []Warning{{
			"the cleanup.policy of the topic cannot be read, so every record counts as a further row",
			"if a record replaces the row of its key, use 'connector' = 'upsert-kafka' with a PRIMARY KEY",
		}}
	}
	return nil
}
