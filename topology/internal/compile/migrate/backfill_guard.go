package migrate

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
)

// guard returns the guard for the tombstones of a sink, and warns of it. A sink with its own key has one notation,
// because it computes the keys of rows and tombstones alike.
func (p *backfillPlanner) guard(in sinkInput) backfill.Guard {
	writers := p.writers(in.Name)
	i := slices.IndexFunc(writers, func(s *dag.SinkNode) bool { return s.Postgres != nil })
	if i < 0 {
		return backfill.Guard{}
	}

	keyType := writers[i].Inputs[0].Shape.Types.Key
	guard := backfill.Guard{On: in.TableKey == "" && p.mayChangeNotation(in)}
	switch {
	case !p.mayRespell(in):
	case keyType != nil && keyType.Kind == schema.String:
		guard.Respelled = notation.AllValues
	default:
		guard.Respelled = notation.Strings
	}
	if !guard.On {
		return guard
	}

	p.warn(in, "PostgreSQL may keep rows that %s no longer has, because a former key gets a tombstone only if the new "+
		`keys are known to have its form, such as 7 or {"id":7}; to avoid that, write to a new topic and table`, in.stream)
	parts := blueprint.GraphOf(p.now).Stream(in.stream).Lineage.KeyParts
	if len(writers[i].Postgres.Key) > 1 {
		guard.Expected = listNotation(parts)
	} else if exampleValue(keyType) != "" {
		guard.Expected = notation.Of([]byte("0")) // a string alone has no quotes
	}
	return guard
}

// mayRespell reports whether the scan may list keys whose values were computed in another way than now.
func (p *backfillPlanner) mayRespell(in sinkInput) bool {
	return slices.ContainsFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool {
		return k.Topic == in.Topic && slices.ContainsFunc(k.From, func(stream string) bool {
			unfinished := p.before.Backfill.Sink(k.Name, stream)
			if k.TableKey != in.TableKey || unfinished != nil && unfinished.Guard.Respelled != notation.NoValues {
				return true
			}
			table, _ := tablePath(p.before, stream)
			return table != "" && !p.keepsKeyValues(table, in.table)
		})
	})
}

// mayChangeNotation reports whether the scan may list keys that were made in another way than those of its rows.
func (p *backfillPlanner) mayChangeNotation(in sinkInput) bool {
	return slices.ContainsFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool {
		return k.Topic == in.Topic && slices.ContainsFunc(k.From, func(stream string) bool {
			if unfinished := p.before.Backfill.Sink(k.Name, stream); unfinished != nil && unfinished.Guard.On {
				return true
			}
			if k.TableKey != "" && in.inherits { // the scan lists the keys as the topic has them
				return !sameTypedColumns(k.TableKey, p.now.Operator(in.table).Key)
			}
			table, _ := tablePath(p.before, stream)
			return table != "" && !p.sameNotation(table, in.table)
		})
	})
}

// sameNotation reports whether a stored table and a current one are sure to write their keys alike.
func (p *backfillPlanner) sameNotation(stored, current string) bool {
	was, is := p.before.Operator(stored), p.now.Operator(current)
	return p.keepsKeyValues(stored, current) || sameTypedColumns(was.Key, is.Key)
}

// keepsKeyValues reports whether a stored table and a current one compute their keys alike from the same source.
func (p *backfillPlanner) keepsKeyValues(stored, current string) bool {
	unchanged := compareKeys(p.before, p.now, p.before.Operator(stored), p.now.Operator(current)) == keyComparison{}
	return unchanged && firstSource(p.before, stored) == firstSource(p.now, current)
}

// sameTypedColumns reports whether two key expressions give objects with the same names and known types.
func sameTypedColumns(was, is string) bool {
	before, now := keycover.AsSQL(was), keycover.AsSQL(is)
	if before == nil || now == nil {
		return false
	}

	formerNames, formerValues := keyColumns(before)
	names, values := keyColumns(now)
	alike := func(a, b *expr.Expr) bool { return a.Type == b.Type || a.Type.IsInteger() && b.Type.IsInteger() }
	return names != nil && slices.Equal(formerNames, names) && slices.EqualFunc(formerValues, values, alike)
}

// firstSource follows the first input of each step, which is the left one of a join.
func firstSource(b *blueprint.Blueprint, stream string) string {
	for o := b.Operator(stream); o != nil && len(o.From) > 0; o = b.Operator(stream) {
		stream = o.From[0]
	}
	return stream
}

// listNotation returns the notation of a JSON list with values of the given types, or 0 if one is unknown.
func listNotation(parts []*schema.Type) notation.ID {
	var values []string
	for _, t := range parts {
		values = append(values, exampleValue(t))
	}
	if values == nil || slices.Contains(values, "") {
		return 0
	}
	return notation.Of([]byte("[" + strings.Join(values, ",") + "]"))
}

// exampleValue returns a JSON value in the notation of a scalar type, and "" for any other.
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
