package sinkkeys

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
)

// This file splits the key of a sink, such as KEY_OBJECT('region', 'eu', 'id', KEY(1)), into its
// columns. That matters if an edit changes 'eu' to 'us': the topic then has keys with 'eu', which
// no row of the new table can produce.
//
// Such a former key is called retired. The backfill lists it in the form that it has in the topic,
// and writes its tombstone without applying the sink's key expression.

// Columns returns the values in the key of a sink, and their quoted names. The arguments of
// KEY_OBJECT alternate between a name and a value. Any other key gives one value and no names.
func Columns(key *expr.Expr) (names []string, values []*expr.Expr) {
	if key.Op != expr.Call || key.Name != "KEY_OBJECT" || len(key.Args)%2 != 0 {
		return nil, []*expr.Expr{key}
	}

	for pair := range slices.Chunk(key.Args, 2) {
		names = append(names, pair[0].Text)
		values = append(values, pair[1])
	}
	return names, values
}

// matchKeyColumns matches two keys of a sink column by column. parts tells how each part of the new
// table's key follows from the former key. A former key is retired if it meets one of the SQL
// conditions in differs.
//
// In the example, id gives a part, and region gives the condition ('eu' IS DISTINCT FROM 'us'). ok
// is false if a column neither matches nor becomes a constant of the same type.
func matchKeyColumns(was, is *expr.Expr) (parts []keyPart, differs []string, ok bool) {
	formerNames, formerValues := Columns(was)
	names, values := Columns(is)
	// The keys do not have the same columns, so they can match only as a whole.
	if !slices.Equal(formerNames, names) || len(formerValues) != len(values) {
		parts, ok = matchKeyParts(was, is)
		return parts, nil, ok
	}

	for i, value := range values {
		former := formerValues[i]
		inner, matches := matchKeyParts(former, value)
		switch {
		case matches:
			parts = append(parts, inner...)
		case value.Constant() && value.Type == former.Type:
			differs = append(differs, fmt.Sprintf("(%s IS DISTINCT FROM %s)", former.Text, value.Text))
		default:
			return nil, nil, false
		}
	}
	return parts, differs, true
}

// TopicKey returns the SQL that reads a key as the topic has it, and builds the same key again. For
// the column id, that is KEY_OBJECT('id', KEY('id')::BIGINT). The arguments come from Columns.
func TopicKey(names []string, values []*expr.Expr) string {
	if names == nil {
		return "KEY()::" + values[0].Type.String()
	}

	var members []string
	for i, name := range names {
		members = append(members, name, fmt.Sprintf("KEY(%s)::%s", name, values[i].Type))
	}
	return "KEY_OBJECT(" + strings.Join(members, ", ") + ")"
}

// SameTypedColumns reports whether two key expressions give objects with the same names and types,
// in the same order. All integer types count as one. The result is false if a key has no typed SQL
// form.
func SameTypedColumns(was, is string) bool {
	before, now := keycover.AsSQL(was), keycover.AsSQL(is)
	if before == nil || now == nil {
		return false
	}

	formerNames, formerValues := Columns(before)
	names, values := Columns(now)
	alike := func(a, b *expr.Expr) bool { return a.Type == b.Type || a.Type.IsInteger() && b.Type.IsInteger() }
	return names != nil && slices.Equal(formerNames, names) && slices.EqualFunc(formerValues, values, alike)
}
