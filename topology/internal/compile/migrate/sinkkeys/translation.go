package sinkkeys

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/compile/provenance"
	"github.com/weirstream/weir/topology/step"
)

// A sink computes the key in the topic from the key of its table, which SQL reads with KEY(...).
// This file solves "old expression = new expression" for the key of the new table:
//
//	was     KEY_OBJECT('id', KEY('id'))  the former table has the key {"id":7}
//	is      KEY_OBJECT('id', KEY(1))     the new table has the key [7]
//	result  ROW(KEY('id'))               makes [7] of {"id":7}
//
// matchKeyParts lays the two trees over each other, and composeKey builds the result from what lies
// opposite each KEY.
//
// A key expression is in the language of pipeline files, where sql("...") embeds SQL. It is "" if
// the sink writes the keys of its table unchanged.
//
// A former key is retired if no row of the new table can give its key in the topic, as after a
// constant column changes from 'eu' to 'us'. The backfill writes a tombstone for such a key.

// Translation turns a key of a sink's former table into the key of its new table that has the same
// key in the topic. The zero value leaves keys as they are.
type Translation struct {
	// program computes the new key from the former one, and was compiled in scope. Both are nil if
	// the keys stay as they are.
	scope   *expression.Scope
	program *expression.Program
	// retires evaluates to true for a retired key, and written gives that key as the topic has it.
	// Both are nil if no key can be retired.
	retires, written *Translation
}

// Translate returns the translation for the former and the new key expression of a sink, and
// reports whether there is one. There is none if just one expression is SQL, because the two
// languages may write one value as different bytes (EscapeAlike).
//
// layout has the parts and the types of the new table's key. If that table has just one key, as a
// count without GROUP BY does, the parameter `only` holds the pipeline expression of that constant
// key. For any other table it is "".
func Translate(was, is string, layout unique.Key, only string) (Translation, bool) {
	if was == "" && is == "" {
		return Translation{}, true
	}

	if !keycover.EscapeAlike(was, is) {
		return Translation{}, false
	}
	return Solve(keycover.AsSQL(was), keycover.AsSQL(is), was, layout, only)
}

// Solve derives the translation from the former and the new key expression of a sink, and reports
// whether there is one. inTopic is the pipeline expression that turns a key of the former table
// into its bytes in the topic. layout and only are as for Translate.
func Solve(before, now *expr.Expr, inTopic string, layout unique.Key, only string) (Translation, bool) {
	if before == nil || now == nil {
		return Translation{}, false
	}
	// matchKeyColumns applies matchKeyParts to each column. differs has the SQL conditions that
	// retire a key.
	parts, differs, ok := matchKeyColumns(before, now)
	if !ok {
		return Translation{}, false
	}
	text, ok := composeKey(parts, layout, 0)
	switch {
	case len(parts) == 0:
		// The new expression never reads KEY, so only a table with one constant key fits.
		text, ok = only, only != ""
	case text == before.Text:
		// The new key is computed exactly as the former key in the topic was, so the expression for
		// that key serves as the translation.
		text = inTopic
	default:
		text = AsExpression(text)
	}
	if !ok {
		return Translation{}, false
	}

	keys, ok := translateBy(text)
	if !ok || len(differs) == 0 {
		return keys, ok
	}
	retires, decides := translateBy(AsExpression(strings.Join(differs, " OR ")))
	written, writes := translateBy(inTopic)
	keys.retires, keys.written = &retires, &written
	return keys, decides && writes
}

// TranslateToTopicKeys returns the translation of the keys for a sink that loses its key
// expression, and reports whether there is one. The parameter was holds the lost expression. The
// parameter is holds the key expression of the operator that makes the new table. Both must give
// the same columns and types. The new table then has the keys of the topic, so the translation
// evaluates the lost expression.
func TranslateToTopicKeys(was, is string) (Translation, bool) {
	// Both give SQL trees. An outline may read the fields of a record, and shows only how the key
	// is composed.
	before, now := keycover.AsSQL(was), keycover.Outline(is)
	if before == nil || now == nil || before.Op != now.Op || before.Name != now.Name {
		return Translation{}, false
	}

	formerNames, formerValues := Columns(before)
	names, values := Columns(now)
	sameType := func(a, b *expr.Expr) bool { return a.Type == b.Type }
	if !slices.Equal(formerNames, names) || !slices.EqualFunc(formerValues, values, sameType) {
		return Translation{}, false
	}
	return translateBy(was)
}

// TranslateFromTopicKeys returns the translation of the keys for a sink that gains a key
// expression, and reports whether there is one. The parameter is holds the gained expression. The
// parameter was holds the key expression of the operator that made the former table, whose keys the
// topic has unchanged. layout and only are as for Translate.
func TranslateFromTopicKeys(was, is string, layout unique.Key, only string) (Translation, bool) {
	written := keycover.Outline(was)
	if written == nil || !keycover.EscapeAlike(was, is) {
		return Translation{}, false
	}

	// was reads the fields of a record, but a translation gets only a key. So build an expression
	// that reads the same columns from the key, such as KEY_OBJECT('id', KEY('id')::BIGINT).
	before := keycover.AsSQL(AsExpression(TopicKey(Columns(written))))
	if before == nil || before.Op != written.Op || before.Name != written.Name {
		return Translation{}, false
	}
	return Solve(before, keycover.AsSQL(is), "key", layout, only)
}

// translateBy returns the translation that evaluates an expression, and reports whether the
// expression compiles.
func translateBy(text string) (Translation, bool) {
	scope := expression.NewScope(format.Shape{Format: format.JSON})
	program, err := scope.Compile(text)
	return Translation{scope: scope, program: program}, err == nil
}

// AsExpression returns the pipeline expression that evaluates a SQL text.
func AsExpression(sql string) string { return "sql(" + strconv.Quote(sql) + ")" }

// keyPart is a call of KEY on the new table, and its value in terms of the former key.
type keyPart struct{ read, value *expr.Expr }

// matchKeyParts reports whether the former tree (`was`) equals the new tree (`is`), except that the
// former may have any expression where the new one calls KEY. The type of the call must hold the
// values of that expression, or both must be integers. parts pairs each call with its expression.
func matchKeyParts(was, is *expr.Expr) (parts []keyPart, ok bool) {
	// Unwidened removes the outer casts that change no value, such as INT to BIGINT.
	if read := provenance.Unwidened(is); read.Op == expr.Part && read.Name == "KEY" {
		value := provenance.Unwidened(was)
		fits := provenance.Holds(read.Type, value.Type) || read.Type.IsInteger() && value.Type.IsInteger()
		return []keyPart{{read, value}}, fits
	}
	// Any other node must be the same operation in both trees. The type of a nested value, such as
	// a row, may differ, because the loop below compares its parts.
	if was.Op != is.Op || was.Name != is.Name || len(was.Args) != len(is.Args) ||
		was.Type != is.Type && !is.Type.IsNested() {
		return nil, false
	}

	for i := range is.Args {
		inner, ok := matchKeyParts(was.Args[i], is.Args[i])
		if !ok {
			return nil, false
		}
		parts = append(parts, inner...)
	}
	return parts, true
}

// composeKey returns the SQL that builds the key of the new table from parts. If KEY(1) is a and
// KEY(2) is b, that is ROW(a, b). Keys can nest, as in KEY(1, 'id'), so composeKey recurses. depth
// is the level of nesting, and thus the index of the argument of KEY that selects a column at this
// level. ok is false unless each column is read exactly once, and passes hasOneForm.
func composeKey(parts []keyPart, layout unique.Key, depth int) (text string, ok bool) {
	// The only call of KEY reads this whole part of the key, so the recursion ends.
	if len(parts) == 1 && len(parts[0].read.Args) == depth {
		return parts[0].value.Text, hasOneForm(parts[0].read.Type, layout, depth)
	}
	// Otherwise the key must be put together from its columns. That is impossible if none is read,
	// if they are unknown, or if another call also reads this part as a whole.
	isWhole := func(p keyPart) bool { return len(p.read.Args) == depth }
	if len(parts) == 0 || len(layout.Parts) == 0 || slices.ContainsFunc(parts, isWhole) {
		return "", false
	}

	// KEY('id') reads an object by name, and KEY(1) reads a list by position.
	named := parts[0].read.Args[depth].Type.Kind == types.String
	var arguments []string
	for i, name := range slices.Sorted(maps.Keys(layout.Parts)) {
		if !named {
			name = strconv.Itoa(i + 1)
		}
		own := slices.DeleteFunc(slices.Clone(parts), func(p keyPart) bool { return p.read.Args[depth].Name != name })
		value, ok := composeKey(own, layout.Parts[name], depth+1)
		if !ok {
			return "", false
		}

		if named {
			arguments = append(arguments, own[0].read.Args[depth].Text)
		}
		arguments = append(arguments, value)
	}

	if named {
		return "NAMED_ROW(" + strings.Join(arguments, ", ") + ")", true
	}
	return "ROW(" + strings.Join(arguments, ", ") + ")", true
}

// hasOneForm reports whether a value that is read from a key determines its bytes in that key.
// Otherwise a translated key could miss its row, and its tombstone would delete that row. Without a
// known type in layout, only two cases qualify: a whole key that is read as a string, and a column
// of primary_key (IsColumn) that is read as a string or an integer.
func hasOneForm(read types.Type, layout unique.Key, depth int) bool {
	if layout.Type.Kind != types.Invalid {
		return layout.Type == read && !read.IsNested()
	}
	if read.Kind == types.String {
		return depth == 0 || layout.IsColumn
	}
	return read.IsInteger() && layout.IsColumn
}

// Start returns the function that translates a key. The result of that function is valid until its
// next call, and is nil if an expression fails on the key. For a retired key, the result is the key
// in the topic, marked with the name of the sink (backfill.AppendRetired).
func (k Translation) Start(sink string) func(key []byte) []byte {
	translate := k.evaluator()
	if k.retires == nil {
		return translate
	}

	retires, written := k.retires.evaluator(), k.written.evaluator()
	return func(key []byte) []byte {
		if string(retires(key)) != "true" {
			return translate(key)
		}
		if key = written(key); key == nil {
			return nil
		}
		return backfill.AppendRetired(nil, sink, key)
	}
}

// evaluator returns the function that applies the program to a key. It gives nil after an error.
func (k Translation) evaluator() func(key []byte) []byte {
	if k.program == nil {
		return func(key []byte) []byte { return key }
	}

	rekey := step.Rekey{Frame: k.scope.Frame(nil), Key: k.program}
	var memory record.Batch
	return func(key []byte) []byte {
		memory.Reset()
		r := record.Record{Key: key, Value: []byte("{}")}
		if _, err := rekey.Apply(&memory, &r); err != nil {
			return nil
		}
		return r.Key
	}
}
