package syntax

import (
	"fmt"
	"slices"
	"strings"
)

// unrepeatable are the functions whose arguments do not determine their results.
var unrepeatable = wordSet("RAND RAND_INTEGER UUID CURRENT_WATERMARK")

// callSites labels the calls of the unrepeatable functions, so that two calls of RAND() do not
// count as one expression. A label, such as "query 2", is owner followed by the number of the call
// within its statement. owner is "query", or "in v" within the CREATE statement of a table or view v.
// Checkpoints store the labels, so a label must not depend on other statements. Outside a script,
// owner is empty and calls get no label.
type callSites struct {
	owner string
	count int
}

// restartSites restarts the labels for the statement that comes next. The calls in a table or a
// view carry its name, because they can end up in one expression with the calls of a query.
func (p *parser) restartSites() {
	p.sites = callSites{owner: "query"}
	if !p.is("CREATE") {
		return
	}

	// The name is the last token before one of these, as in CREATE TEMPORARY VIEW db.v AS.
	afterName := []string{"(", "AS", "WITH", "LIKE", "COMMENT", ";"}
	for i := 2; p.peek(i).kind != endToken && !slices.Contains(afterName, p.peek(i).key); i++ {
		p.sites.owner = "in " + p.peek(i).text
	}
}

// next returns a label that tells a call such as RAND() from the other calls in the script. It
// returns "" for a function whose result depends only on its arguments.
func (s *callSites) next(function string) string {
	if s.owner == "" || !unrepeatable[function] {
		return ""
	}

	s.count++
	return fmt.Sprint(s.owner, " ", s.count)
}

// AsSelected returns the expression to use for e, an entry of GROUP BY. In SELECT RAND() ... GROUP
// BY RAND(), the two calls have different labels (Expr.Site), and would give different values. So
// if e has such a call, AsSelected returns the item of the SELECT list that is written like e. If
// e has none, or no item matches, it returns e.
func (s *Select) AsSelected(e *Expr) *Expr {
	if !e.Contains(func(part *Expr) bool { return part.Site != "" }) {
		return e
	}

	for _, item := range s.Items {
		if writtenAlike(item.Expr, e) {
			return item.Expr
		}
	}
	return e
}

// writtenAlike reports whether a and b are spelled alike, whatever their positions and their Site.
func writtenAlike(a, b *Expr) bool {
	return a.Kind == b.Kind && a.Text == b.Text && a.Type == b.Type && a.Query == b.Query &&
		strings.EqualFold(a.Table.Text, b.Table.Text) && a.Name.Text == b.Name.Text &&
		slices.EqualFunc(a.Args, b.Args, writtenAlike)
}

// columnValue reads an expression that gives a column its value.
func (p *parser) columnValue() *Expr {
	e := p.expr()
	separateCalls(e)
	return e
}

// separateCalls sets Expr.Separate for the calls of user functions in e, so that each call gets a
// result of its own. It leaves out the calls in f(x).a and f(x)[1]: f(x).a and f(x).b must come
// from the same result. ITEM is the operator [].
func separateCalls(e *Expr) {
	e.Separate = e.Function != nil
	for i, arg := range e.Args {
		if takenApart := i == 0 && (e.Kind == Member || IsCallOf(e, "ITEM")); !takenApart {
			separateCalls(arg)
		}
	}
}
