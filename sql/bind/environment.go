package bind

import (
	"os"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	// variableReference matches ${NAME} and ${NAME:default}, which the options of a table expand.
	variableReference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)(:[^}]*)?\}`)
)

// variable checks env('NAME') or env('NAME', 'default'), and returns the value of that environment
// variable as a literal. The plan thus has the value, so a new value is an edit of the query, and
// all instances of a job compute with the same one.
func (b *Binder) variable(e *syntax.Expr) *expr.Expr {
	isComputed := func(arg *syntax.Expr) bool { return arg.Kind != syntax.Literal || arg.Type.Kind != types.String }
	switch {
	// A pipeline file keeps the text of sql("..."), which would hide a new value from the plan.
	case b.Digits == nil:
		return b.Fail(e.Pos, "env needs a SQL script; in a pipeline file, write '${NAME}'")
	case len(e.Args) == 0, len(e.Args) > 2, slices.ContainsFunc(e.Args, isComputed),
		e.Distinct, e.Filter != nil, e.Frame != nil, !variableName.MatchString(e.Args[0].Text):
		return b.Fail(e.Pos, "expected env('NAME') or env('NAME', 'default'), with the name of an environment variable")
	}

	name := e.Args[0].Text
	value, isSet := os.LookupEnv(name)
	switch {
	case !utf8.ValidString(value):
		return b.Fail(e.Pos, "environment variable %s is not valid UTF-8", name)
	case isSet:
	case len(e.Args) == 2:
		value = e.Args[1].Text
	default:
		return b.Fail(e.Pos, "environment variable %s is not set; set it, or give a default with env('%[1]s', 'value')", name)
	}
	if read := (envref.Variable{Name: name, Value: value}); !slices.Contains(b.Variables, read) {
		b.Variables = append(b.Variables, read)
	}
	return expr.StringLiteral(value)
}

// fillsTemplate reports whether a call replaces parts of a text, so that ${NAME} in it may be a placeholder.
func fillsTemplate(call *syntax.Expr) bool {
	return call.Text == "REPLACE" || call.Text == "REGEXP_REPLACE"
}

// checkReference reports a literal that seems to refer to the environment. Literals expand no
// variables, because plans and checkpoints would show their values. If the variable is set, that is an
// error, except in a template such as REPLACE(body, '${name}', name). Any other such literal gets a
// warning. The message leaves out a default value.
func (b *Binder) checkReference(literal *syntax.Expr) {
	for _, found := range variableReference.FindAllStringSubmatch(literal.Text, -1) {
		report := b.Warnf
		// Outside a script, the literal may be the value that env() has read.
		if _, isSet := os.LookupEnv(found[1]); isSet && b.Digits != nil && b.replacing == 0 {
			report = b.Errorf
		}
		report(literal.Pos, "a query does not expand ${%s}, and uses these very characters; "+
			"for a value that plans may show, write env('%[1]s'); to hash with a secret, "+
			"write hmacSHA256(value, secretEnv('%[1]s')); if you mean the characters, write '$' || '{%[1]s}'", found[1])
	}
}
