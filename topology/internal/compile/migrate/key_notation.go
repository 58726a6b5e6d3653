package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Notation is how a key gives its columns. PostgreSQL takes 7 and {"id":7} for one row, so a tombstone
// in a former notation would delete the new row.
type Notation string

const (
	byName     Notation = "by name"
	byPosition Notation = "by position"
	// asReceived is that of a key that the pipeline does not compute.
	asReceived Notation = "as received"
)

// NotationOf returns the notation of the keys that an expression gives.
func NotationOf(key string) Notation {
	if outline := keycover.Outline(key); outline != nil {
		if names, _ := keyColumns(outline); names != nil {
			return byName
		}
	}

	switch n := expression.Parse(key).(type) {
	case scalar.Column:
		if n.Kind == scalar.Attribute && n.Name() == dag.RecordKey {
			return asReceived
		}
	case scalar.Call:
		if n.Fn == "object" { // not every object has an outline
			return byName
		}
	}
	return byPosition
}

// changesNotation reports whether PostgreSQL would get the stored keys of a table as tombstones, and the
// new rows in another notation. It warns if only the records could tell.
func (p *backfillPlanner) changesNotation(in sinkInput) bool {
	toPostgres := slices.ContainsFunc(p.writers(in.Name), func(s *dag.SinkNode) bool { return s.Postgres != nil })
	i := slices.IndexFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool { return k.Topic == in.Topic })
	if !toPostgres || i < 0 || in.shared || in.TableKey != "" {
		return false
	}
	former := &p.before.Sinks[i]
	table, _ := tablePath(p.before, former.From[0])
	translated := former.TableKey != "" && !in.replaces
	if table == "" || translated {
		return false
	}

	was, is := NotationOf(p.before.Operator(table).Key), NotationOf(p.now.Operator(in.table).Key)
	switch {
	case was == is:
		return false
	case was == asReceived, is == asReceived:
		p.warn(in, `if the keys of the topic %s change between forms such as 7 and {"id":7}, the tombstones of the `+
			"former keys delete new rows in PostgreSQL; write to a new topic then", in.Topic)
		return false
	}
	return true
}
