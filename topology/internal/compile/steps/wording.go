package steps

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
)

// A stored plan has the expressions that the SQL front end has generated, which the user has never
// seen. Messages about an edit pass through this file first. It turns sql("(price::BIGINT > 100)")
// into price > 100, and a generated name such as sum$9dac62ce8162 into its formula.

// Wording shows the expressions in a message as the author of a script would write them. No decision
// depends on its results.
type Wording struct {
	// Terms translates a generated field, as of a join, to its column in the script.
	Terms scriptnames.Terms
	// generated has the formula of each column that the compiler has named, such as sum$9dac62ce8162.
	generated map[string]string
}

// NewWording returns the wording for the columns of some steps. If several steps define the same
// generated name, the formula of the first one is used.
func NewWording(list []*Step) Wording {
	w := Wording{generated: map[string]string{}}
	// The walk goes backward, so that an earlier step overwrites a later one.
	for _, s := range slices.Backward(list) {
		values := slices.Clone(s.Columns)
		for _, o := range s.Options {
			values = append(values, o.Values...)
		}
		for _, v := range values {
			// Generated names contain a $. A column whose text has its own name only passes an
			// earlier column on, and does not define the name.
			if strings.Contains(v.Name, "$") && !strings.Contains(v.Text, v.Name) {
				w.generated[v.Name] = v.Text
			}
		}
	}
	return w
}

const stringLiteral = `"(?:[^"\\]|\\.)*"`

var (
	wrappedSQL = regexp.MustCompile(`\bsql\s*\(\s*(` + stringLiteral + `)(?:\s*,\s*` + stringLiteral + `)*\s*\)`)
	// hashedName matches the generated names that tell the user nothing.
	hashedName = regexp.MustCompile(`\w*\$[0-9a-f]{12}(\$\w+)*`)
	// numberedName matches the name of a column without an alias. If the name begins a string
	// literal, the match includes the opening quote. Such a match is not found in
	// Wording.generated, so the literal stays as it is.
	numberedName = regexp.MustCompile(`'?\w*EXPR\$\d+`)
)

// maxNesting limits how often a formula replaces a name inside of another formula.
const maxNesting = 3

// Message returns text without sql("..."), and with the known formulas in place of hashed names. It
// leaves names such as EXPR$1 alone; the method Unnamed replaces those.
func (w Wording) Message(text string) string { return w.expand(hashedName, text) }

// Formula returns the SQL for a field that is named by a hash. Other names stay.
func (w Wording) Formula(field string) string {
	if _, isGenerated := w.generated[field]; !isGenerated {
		return field
	}
	return w.Message(field)
}

// Unnamed replaces the columns without an alias in text. Two plans may use such a name for different
// formulas, so w must be that of one plan.
func (w Wording) Unnamed(text string) string {
	if !numberedName.MatchString(text) {
		return text
	}
	return w.expand(numberedName, text)
}

// expand replaces each generated name that matches names by its formula.
func (w Wording) expand(names *regexp.Regexp, text string) string {
	text = w.unwrap(text)
	for range maxNesting {
		text = names.ReplaceAllStringFunc(text, func(name string) string {
			return w.unwrap(cmp.Or(w.generated[name], name))
		})
	}
	return text
}

// unwrap replaces each sql("...") by its SQL, without the types of fields. The types stay if two
// expressions would otherwise look equal, as in "was n::INT and is now n::BIGINT".
func (w Wording) unwrap(text string) string {
	// shown has the plain text for each sql("..."), and sources has the typed SQL for each plain
	// text.
	shown, sources := map[string]string{}, map[string]string{}
	ambiguous := map[string]bool{}
	for _, match := range wrappedSQL.FindAllStringSubmatch(text, -1) {
		source := unquote(match[1])
		plain := source
		if e := expression.TypedSQL(source); e != nil {
			source, plain = e.Text, w.plainSQL(e)
		}
		ambiguous[plain] = ambiguous[plain] || cmp.Or(sources[plain], source) != source
		shown[match[0]], sources[plain] = plain, source
	}
	return wrappedSQL.ReplaceAllStringFunc(text, func(call string) string {
		if ambiguous[shown[call]] {
			return unquote(wrappedSQL.FindStringSubmatch(call)[1])
		}
		return shown[call]
	})
}

func unquote(literal string) string {
	if text, err := strconv.Unquote(literal); err == nil {
		return text
	}
	return literal
}

// plainSQL prints e without the types of its fields and without outer parentheses. A key ROW(a, b)
// becomes (a, b). ROW(a) and a IS TRUE become a.
func (w Wording) plainSQL(e *expr.Expr) string {
	if e.Calls("ROW", "IS TRUE") && len(e.Args) == 1 {
		return w.plainSQL(e.Args[0])
	}
	text := w.untyped(e).Text
	if e.Calls("ROW") {
		return strings.TrimPrefix(text, e.Name)
	}
	if inner, enclosed := strings.CutPrefix(text, "("); enclosed && strings.HasSuffix(inner, ")") {
		return strings.TrimSuffix(inner, ")")
	}
	return text
}

// untyped returns e for display, without the types of fields and without casts that widen an
// integer. KEY(1) becomes "key column 1".
func (w Wording) untyped(e *expr.Expr) *expr.Expr {
	switch {
	case e.Op == expr.Field:
		return &expr.Expr{Op: e.Op, Text: w.fieldName(e.Name)}
	// KEY(n) reads the nth column of the key. The literal n is in the name of the argument.
	case e.Op == expr.Part && e.Name == "KEY" && len(e.Args) == 1:
		return &expr.Expr{Op: expr.Field, Text: "key column " + e.Args[0].Name}
	// The kinds of integers are declared from the narrowest to the widest.
	case e.Op == expr.Cast && e.Type.IsInteger() && e.Args[0].Type.IsInteger() && e.Type.Kind > e.Args[0].Type.Kind:
		return w.untyped(e.Args[0])
	}
	var args []*expr.Expr
	for _, arg := range e.Args {
		args = append(args, w.untyped(arg))
	}
	return expr.New(e.Op, e.Name, e.Type, args...)
}

// fieldName returns the name under which the script knows a field. It keeps the side of a join, as
// in left.id. It returns a hashed name unchanged, so that expand can replace it by its formula.
func (w Wording) fieldName(field string) string {
	if hashedName.MatchString(field) {
		return field
	}
	if side, carried, ok := strings.Cut(field, "."); ok {
		return side + "." + w.fieldName(carried)
	}
	return strings.TrimSuffix(w.Terms.Column(field), "$")
}
