package sinkkeys

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// One key can be written in several ways. Kafka takes 7 and {"id":7} for two keys, but a database
// that is fed from the topic takes them for one row, so a tombstone for the old key could delete
// the new row.
//
//	key: {id: id}         by name
//	key: id or [id, day]  by position
//	key: key              as received

// Notation is how a key gives its columns. A repair (a rebuild or a rollback) replays the input to
// correct the outputs. The notations let it tell before that replay that the keys change from 7 to
// {"id":7}. Package notation compares the keys themselves.
type Notation string

const (
	byName     Notation = "by name"
	byPosition Notation = "by position"
	// asReceived is the notation of a key that the pipeline does not compute.
	asReceived Notation = "as received"
)

// NotationOf returns the notation of the keys that an expression gives. It first examines the
// outline, a translation of the expression into SQL that shows how the key is composed
// (keycover.Outline). If that has no named columns, it parses the expression in the syntax of
// pipeline files.
func NotationOf(key string) Notation {
	if outline := keycover.Outline(key); outline != nil {
		if names, _ := Columns(outline); names != nil {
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
