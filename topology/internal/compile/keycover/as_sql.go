package keycover

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// A key expression is written either in SQL or in the language of pipeline files. The code that
// compares the keys of sinks after an edit works on SQL alone. This file translates the few forms
// of which keys are usually made:
//
//	"shop-" + key  CONCAT('shop-', KEY()::STRING)
//	{id: key}      KEY_OBJECT('id', KEY()::STRING)

// AsSQL reads a stored key in either language as a SQL expression that gives the same value, or returns
// nil. The bytes may differ, because only one language escapes characters such as < in JSON.
func AsSQL(text string) *expr.Expr { return keyReader{}.read(text) }

// Outline translates a key that may read fields into SQL, or returns nil. A field without a type
// counts as a string, so the result shows how the key is composed, and must not be evaluated.
func Outline(text string) *expr.Expr { return keyReader{readsFields: true}.read(text) }

// EscapeAlike reports whether two stored keys write equal values as equal bytes. They do if both
// are SQL, or neither is.
func EscapeAlike(a, b string) bool { return (steps.SQL(a) == nil) == (steps.SQL(b) == nil) }

// keyReader translates key expressions to SQL. With readsFields, each field becomes the placeholder
// field::STRING. Otherwise a key that reads a field has no translation.
type keyReader struct{ readsFields bool }

// read parses text if it is SQL already, and otherwise translates it. It returns nil if it cannot.
func (r keyReader) read(text string) *expr.Expr {
	if e := steps.SQL(text); e != nil {
		return e
	}

	root := expression.Parse(text)
	if c, ok := root.(scalar.Call); ok && c.Fn == "object" {
		return expression.TypedSQL(r.object(c.Args))
	}
	return expression.TypedSQL(r.sql(root))
}

// sql returns the SQL text of n, a node in the expression of a pipeline file, or "" if it has no
// translation. An Attribute is a name that every record has, such as key. string(x) becomes x if
// that is a string already, and + is translated only for strings.
func (r keyReader) sql(n scalar.Node) string {
	switch n := n.(type) {
	case scalar.Const:
		return literal(n)
	case scalar.Column:
		if n.Kind == scalar.Attribute && n.Name() == dag.RecordKey && len(n.Path) == 1 {
			return "KEY()::STRING"
		}
		if r.readsFields {
			return "field::STRING"
		}
	case scalar.Call:
		if n.Fn == "expr.string" && len(n.Args) == 1 && isText(n.Args[0]) {
			return r.sql(n.Args[0])
		}
		if name := keyFunctions[n.Fn]; name != "" && (n.Fn != "+" || isText(n)) {
			return r.call(name, n.Args)
		}
	}
	return ""
}

// keyFunctions has the SQL names of the calls of which keys are made. The keys of the map are the
// names of those calls in the tree of an expression of a pipeline file.
var keyFunctions = map[string]string{
	"+": "CONCAT", "list": "ROW", "weir.sha256": "SHA256", "weir.uuid5": "uuid5", "weir.hmacSHA256": "hmacSHA256",
	"weir.secretEnv": "secretEnv", "weir.secretFile": "secretFile",
}

// isText reports whether a node that keyReader.sql can translate is a string. The key and all
// fields count as strings. So do all calls but a list and a sum of numbers.
func isText(n scalar.Node) bool {
	switch n := n.(type) {
	case scalar.Const:
		return n.Type == row.String
	case scalar.Call:
		return n.Fn != "list" && (n.Fn != "+" || isText(n.Args[0]))
	}
	return true
}

// call returns the SQL text name(args), or "" if an argument has no translation.
func (r keyReader) call(name string, args []scalar.Node) string {
	texts := make([]string, len(args))
	for i, arg := range args {
		texts[i] = r.sql(arg)
	}

	if slices.Contains(texts, "") {
		return ""
	}
	return name + "(" + strings.Join(texts, ", ") + ")"
}

// object returns the call of KEY_OBJECT for an object literal, with the members sorted by name as
// in a key. It returns "" if a name is computed or repeated.
func (r keyReader) object(pairs []scalar.Node) string {
	members := map[string][]scalar.Node{}
	for _, n := range pairs {
		// Each member is a call whose two arguments are its name and its value.
		pair, _ := n.(scalar.Call)
		name, _ := pair.Args[0].(scalar.Const)
		if name.Type != row.String || members[name.Text] != nil {
			return ""
		}
		members[name.Text] = pair.Args
	}

	var args []scalar.Node
	for _, name := range slices.Sorted(maps.Keys(members)) {
		args = append(args, members[name]...)
	}
	return r.call("KEY_OBJECT", args)
}

// literal returns the SQL text of a string, an integer or a boolean, and "" for any other constant.
func literal(c scalar.Const) string {
	switch c.Type {
	case row.String:
		return "'" + strings.ReplaceAll(c.Text, "'", "''") + "'"
	case row.Int, row.Bool:
		return c.Text
	}
	return ""
}
