package recompute

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/sinkkeys"
)

// A backfill lists the keys that a sink's topic had before the edit, and writes a tombstone for
// each one that no longer has a row. If the keys change from 7 to {"id":7}, Kafka has two different
// keys, but PostgreSQL has one row. The tombstone for 7 could then delete the new row. A guard lets
// only the tombstones through whose keys are written like the new ones. That way of writing is
// called the notation.
//
// ../../doc.go defines "backfill".

// guard returns the guard for the tombstones of a sink, and warns the user that stale rows may
// remain. Only a topic whose destination decodes keys needs one. A sink with its own key
// (TableKey) does not, because it computes the keys of rows and tombstones alike.
//
// A subtask learns the new notation from the keys of its rows. While it has no row, it uses
// Guard.Example, a sample key. That is a list such as [0,""] for several columns. For one column it
// is 0, which stands for any bare value. It is empty if the types of the key do not determine the
// notation.
func (p *planner) guard(in sinkInput) backfill.Guard {
	writers := inspect.SinksOfSameTopic(p.now, in.Name)
	i := slices.IndexFunc(writers, dag.DecodesKeys)
	if i < 0 || in.TableKey != "" || !p.mayChangeNotation(in) {
		return backfill.Guard{}
	}

	target := dag.TargetOf(writers[i])
	p.warn(in, "%s may keep rows that %s no longer has, because a former key gets a tombstone only if the new "+
		`keys are known to have its form, such as 7 or {"id":7}; to avoid that, write to a new topic and table`,
		target.Label, p.name(in.stream))
	parts := p.now.Graph().Stream(in.stream).Lineage.KeyParts
	if len(target.KeyColumns) > 1 {
		return backfill.Guard{On: true, Example: exampleList(parts)}
	}
	// The key is a single column of a scalar type. Even a string is then written without quotes, so
	// 0 stands for it too.
	if exampleValue(writers[i].Inputs[0].Shape.Types.Key) != "" {
		return backfill.Guard{On: true, Example: "0"}
	}
	return backfill.Guard{On: true}
}

// mayChangeNotation reports whether the former keys for which the scan writes tombstones may have
// been made in another way than the keys of its rows. That is also so if an unfinished backfill has
// needed a guard, because its keys may still be listed.
func (p *planner) mayChangeNotation(in sinkInput) bool {
	return slices.ContainsFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool {
		return k.Topic == in.Topic && slices.ContainsFunc(k.From, func(stream string) bool {
			if unfinished := p.before.Backfill.Sink(k.Name, stream); unfinished != nil && unfinished.Guard.On {
				return true
			}
			// With in.inherits, the former keys of the topic are added to the scan of the new table,
			// so that they can get tombstones (sink_keys.go). If the stored sink has computed its own
			// keys (TableKey), they are added in the form that they have in the topic. So that key
			// expression is compared, and not the key of the stored table.
			if k.TableKey != "" && in.inherits {
				return !sinkkeys.SameTypedColumns(k.TableKey, p.now.Operator(in.table).Key)
			}
			table, _ := inspect.TablePath(p.before, stream)
			return table != "" && !p.sameNotation(table, in.table)
		})
	})
}

// sameNotation reports whether a stored table and a current one are sure to write their keys alike.
// They are if they compute the same key from the same source, or if both keys are objects with the
// same names and types.
func (p *planner) sameNotation(stored, current string) bool {
	was, is := p.before.Operator(stored), p.now.Operator(current)
	unchanged := diff.CompareKeys(p.before, p.now, was, is) == diff.KeyComparison{}
	return unchanged && firstSource(p.before, stored) == firstSource(p.now, current) ||
		sinkkeys.SameTypedColumns(was.Key, is.Key)
}

// firstSource returns the source that lies upstream along the first input of each step, which is
// the left one of a join.
func firstSource(b *blueprint.Blueprint, stream string) string {
	for o := b.Operator(stream); o != nil && len(o.From) > 0; o = b.Operator(stream) {
		stream = o.From[0]
	}
	return stream
}

// exampleList returns a JSON list with values of the given types, or "" if one is unknown.
func exampleList(parts []*schema.Type) string {
	var values []string
	for _, t := range parts {
		values = append(values, exampleValue(t))
	}
	if values == nil || slices.Contains(values, "") {
		return ""
	}
	return "[" + strings.Join(values, ",") + "]"
}

// exampleValue returns the JSON text 0 for a scalar type that is written without quotes, and an
// empty JSON string for one with quotes. It returns no text for any other type.
func exampleValue(t *schema.Type) string {
	if t == nil {
		return ""
	}
	switch t.Kind {
	case schema.Bool, schema.Int, schema.Float, schema.Decimal:
		return "0"
	case schema.String, schema.Bytes, schema.UUID, schema.Timestamp, schema.LocalTimestamp, schema.Date, schema.Time:
		return `""`
	default:
		return ""
	}
}
