package check

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// userCall is the Name of a call to a function of the script. Its first argument is the function's
// name, and the second is the ROW of the arguments, or TRUE. No pipeline file has such a call,
// because the lowering replaces it; see Hoister.
const userCall = "USER_CALL"

// The options of a function. An entry with a final dot is a prefix.
var (
	functionOptions = []string{"batch", "lanes", "on_error", "dead_letter"}
	serviceOptions  = []string{
		"url", "socket", "timeout", "headers.", "header_files.", "tls.ca", "tls.cert", "tls.key", "tls.server_name",
	}
)

var functionName = regexp.MustCompile(`^[A-Za-z]\w{0,63}$`)

func (s *Script) declareFunction(f *syntax.Function, report *syntax.Report) {
	name := f.Name
	locates := func(o syntax.Option) bool { return o.Key == "url" || o.Key == "socket" }
	switch {
	case !functionName.MatchString(name.Text):
		report.Errorf(name.Pos, "the name of a function is an ASCII letter and up to 63 letters, digits and underscores")
	case s.Functions[name.Text] != nil:
		report.Errorf(name.Pos, "the job had a function called %s before; choose another name", name.Text)
	case !f.InGo && !slices.ContainsFunc(f.Options, locates):
		report.Errorf(name.Pos, "the function needs WITH ('url' = 'http://127.0.0.1:8080/%s'), or LANGUAGE GO", name.Text)
	}

	for _, o := range f.Options {
		names := func(known string) bool {
			return o.Key == known || strings.HasSuffix(known, ".") && strings.HasPrefix(o.Key, known)
		}
		switch {
		case slices.Contains(functionOptions, o.Key):
		case !slices.ContainsFunc(serviceOptions, names):
			report.Errorf(o.Pos, "%s", connector.UnknownKey(o.Key, slices.Concat(functionOptions, serviceOptions)))
		case f.InGo:
			report.Errorf(o.Pos, "this option is for a service; remove it, or remove LANGUAGE GO")
		}
	}

	if s.Functions == nil {
		s.Functions = map[string]*syntax.Function{}
	}
	s.Functions[name.Text] = f
}

func bindUserCall(b *binder, names resolver, e *syntax.Expr) *Expr {
	f := e.Function
	switch {
	case f == nil:
		return b.fail(e.Pos, "unknown table function %s; declare it with CREATE FUNCTION ... RETURNS TABLE (...)", e.Text)
	case f.Table && !e.InFrom:
		return b.fail(e.Pos, "%s returns a table; write FROM t, LATERAL TABLE(%[1]s(...))", f.Name.Text)
	case !f.Table && e.InFrom:
		return b.fail(e.Pos, "%s returns one value; call it in SELECT, or declare it with RETURNS TABLE (...)", f.Name.Text)
	case len(e.Args) != len(f.Params):
		return b.fail(e.Pos, "%s has %d parameters, and this call has %d arguments", f.Name.Text, len(f.Params), len(e.Args))
	}

	var pairs []*Expr
	for i, param := range f.Params {
		value := b.bind(names, e.Args[i])
		if value.has(hasError) {
			return value
		}
		if !types.Assignable(value.Type, param.Type) {
			return b.fail(value.Pos, "this is of type %s, and the parameter %s of %s is of type %s; use CAST",
				value.Type, param.Name, f.Name.Text, param.Type)
		}

		value = b.zone.cast(value, param.Type)
		if param.Type.Written() != param.Type {
			value = b.apply(e.Pos, "JSON_TIME", value, stringLiteral("T"))
		}
		pairs = append(pairs, stringLiteral(param.Name), value)
	}

	arguments := newExpr(Literal, "TRUE", types.Of(types.Boolean))
	if pairs != nil {
		arguments = b.apply(e.Pos, "NAMED_ROW", pairs...)
	}
	return newExpr(Call, userCall, f.Returns, stringLiteral(f.Name.Text), arguments)
}

func isUserCall(e *Expr) bool { return e.calls(userCall) }

// CallsFunction reports whether e calls a function of the script. e may be nil.
func (e *Expr) CallsFunction() bool { return e.contains(isUserCall) }

// FilterByFunctions moves the conditions of an inner join that call a function from On to Filter, where
// the function can read both sides. So do the later conditions, which such a call may guard.
func (j *Join) FilterByFunctions() {
	if j.Type != syntax.Inner || !j.On.CallsFunction() {
		return
	}

	b := &binder{Report: &syntax.Report{}}
	all := operandsOfAnd(j.On)
	first := slices.IndexFunc(all, (*Expr).CallsFunction)
	j.On, j.Filter = allTrue(b, all[:first]), allTrue(b, slices.Concat(all[first:], operandsOfAnd(j.Filter)))
}

// Canonical returns the expression whose Text is given.
func Canonical(text string) (*Expr, *syntax.Error) {
	return standalone(syntax.Source(text), canonicalNames{})
}

// canonicalNames resolves a canonical text, which states the type of each field and of each userCall.
type canonicalNames struct{}

func (names canonicalNames) resolve(b *binder, e *syntax.Expr) *Expr {
	if e.Kind == syntax.Cast && e.Text == "::" && isCallOf(e.Args[0], userCall) {
		args := e.Args[0].Args
		return newExpr(Call, userCall, e.Type, b.bind(names, args[0]), b.bind(names, args[1]))
	}
	return Fields(func(string) (types.Type, error) { return types.Type{}, nil }).resolve(b, e)
}
