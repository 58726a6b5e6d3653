package generate

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A script compiles to a pipeline whose expressions have the form sql("..."). This file reads those
// expressions, to learn the types of the fields and the values that the queries look for.

var sqlForm = regexp.MustCompile(`\bsql\(("(?:[^"\\]|\\.)*")`)

// sqlParts returns each sql("...") in text and all its subexpressions, outermost first. It leaves
// out an expression that does not state the types of its fields.
func sqlParts(text string) (parts []*expr.Expr) {
	untyped := func(string) (types.Type, error) { return types.Type{}, nil }
	for _, found := range sqlForm.FindAllStringSubmatch(text, -1) {
		inner, _ := strconv.Unquote(found[1]) // "" after an error, which then fails to parse
		if e, err := bind.Standalone(syntax.Source(inner), untyped); err == nil {
			parts = append(parts, e)
		}
	}

	for i := 0; i < len(parts); i++ { // parts grows
		parts = append(parts, parts[i].Args...)
	}
	return parts
}

// expressionsOf returns the texts of an operator that may be expressions.
func expressionsOf(o *topology.OperatorSpec) []string { return appendTexts([]string{o.Key}, o.Args) }

func appendTexts(texts []string, args []verb.Arg) []string {
	for _, a := range args {
		texts = appendTexts(append(texts, a.Text), a.Items)
	}
	return texts
}

// statedTypes returns the SQL types that a pipeline's expressions expect for the fields of a
// source, and for the named parts of its key. It looks at the source's event time, and at the
// operators that read the source directly or through filters, because any other operator may change
// the fields.
func statedTypes(spec *topology.Spec, source *topology.SourceSpec) (fields, key map[string]types.Type) {
	texts := []string{source.Time.Get("from").Text}
	unchanged := map[string]bool{source.Name: true}
	for i := range spec.Operators {
		o := &spec.Operators[i]
		if slices.ContainsFunc(o.From, func(name string) bool { return unchanged[name] }) {
			texts = append(texts, expressionsOf(o)...)
			unchanged[o.Name] = o.Arg("filter").Text != ""
		}
	}

	fields, key = map[string]types.Type{}, map[string]types.Type{}
	for _, text := range texts {
		for _, e := range sqlParts(text) {
			switch {
			case e.Op == expr.Field:
				fields[e.Name] = e.Type
			// The expression reads a member of the record's key, and its argument names that
			// member.
			case e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1:
				key[e.Args[0].Name] = e.Type
			}
		}
	}
	return fields, key
}

// parseType reads a SQL type. The result has the kind types.Invalid if text is not a valid type.
func parseType(text string) types.Type {
	e, err := syntax.ParseExpr(syntax.Source("x::" + text))
	if err != nil {
		return types.Type{}
	}
	return e.Type
}

// addSQL notes what the SQL in an expression expects of fields. That is the literals with which a
// field is compared, the type to which it is converted, and its unit if it counts time since 1970.
func (c constants) addSQL(expression string) {
	for _, e := range sqlParts(expression) {
		if len(e.Args) == 0 {
			continue
		}

		// The comparison converts its strings to numbers, so a string field in it must hold a
		// number.
		if e.ComparesTextWithNumber() {
			for _, arg := range e.Args {
				c.parsedAs[c.fieldOf(arg)] = sqlcolumns.SchemaType(types.Of(types.BigInt))
			}
		}

		field := c.fieldOf(e.Args[0])
		switch e.Name {
		case "=", "IN", "<", "<=", ">", ">=", "BETWEEN":
			for _, arg := range e.Args[1:] {
				if value := uncast(arg); value.Op == expr.Literal {
					c.addLiterals(field, e.Name, value.Text)
				}
			}
		case "CAST", "TRY_CAST", implied.Cast, implied.LenientCast, "TO_TIMESTAMP", "TO_DATE":
			// If the field is a string, it must be one that this conversion accepts.
			if e.Type.IsNumber() || e.Type.IsTemporal() || e.Type.Kind == types.Boolean {
				c.parsedAs[field] = sqlcolumns.SchemaType(e.Type)
			}
		case "FROM_UNIXTIME":
			c.epochUnits[field] = "s"
		case "TO_TIMESTAMP_LTZ":
			if e.Args[0].Type.Kind == types.String {
				c.parsedAs[field] = sqlcolumns.SchemaType(e.Type)
				break
			}
			c.epochUnits[field] = "ms"
			// The last argument is the precision, and 0 stands for seconds.
			if e.Args[len(e.Args)-1].Text == "0" {
				c.epochUnits[field] = "s"
			}
		}
	}
}

// fieldOf returns the name that the field e has in its source, or "" for another expression.
func (c constants) fieldOf(e *expr.Expr) string {
	if field := uncast(e); field.Op == expr.Field {
		return cmp.Or(c.origins[field.Name], field.Name)
	}
	return ""
}

func uncast(e *expr.Expr) *expr.Expr {
	for e.Op == expr.Cast {
		e = e.Args[0]
	}
	return e
}

// addCopies notes the fields of a map that only rename a field.
func (c constants) addCopies(fields []verb.Arg) {
	for _, f := range fields {
		if parts := sqlParts(f.Text); len(parts) > 0 {
			c.origins[f.Name] = c.fieldOf(parts[0])
		}
	}
}
