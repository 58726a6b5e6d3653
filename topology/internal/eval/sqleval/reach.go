package sqleval

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// AND, OR, CASE and COALESCE compute an argument only if they need it. This file tells which
// arguments their constants rule out, as in env('LEAST') = '' OR total > env('LEAST').

// reach tells for which records an argument is computed.
type reach uint8

const (
	// usually is the reach of most arguments. It includes the right side of AND, without which no
	// record would pass.
	usually reach = iota
	sometimes
	never
)

// reachOfArguments returns the reach of each argument of e.
func reachOfArguments(e *expr.Expr) []reach {
	all := make([]reach, len(e.Args))
	switch {
	case isCall(e, "AND") && NeverTrue(e.Args[0]):
		all[1] = never
	case isCall(e, "OR"):
		v, known := decide(e.Args[0])
		all[1] = reachAfter(usually, known, isTrue(v))
	case isCall(e, "COALESCE"):
		for i, arg := range e.Args[:len(e.Args)-1] {
			v, known := decide(arg)
			all[i+1] = reachAfter(all[i], known, !v.IsNull())
		}
	case isCall(e, "CASE", "IF"):
		reachBranches(all, e.Args, row.OfBool(true), true)
	case isCall(e, "CASE OF"):
		subject, known := decide(e.Args[0])
		reachBranches(all[1:], e.Args[1:], subject, known)
	}
	return all
}

// reachBranches fills all for the pairs of a WHEN and its THEN in args, and for the ELSE after them.
// Each WHEN is compared with subject, if isKnown.
func reachBranches(all []reach, args []*expr.Expr, subject row.Value, isKnown bool) {
	for i := 0; i+2 < len(args); i += 2 {
		v, known := decide(args[i])
		known = known && isKnown
		all[i+1] = reachAfter(all[i], known, !equal(subject, v))
		all[i+2] = reachAfter(all[i], known, equal(subject, v))
	}
}

// reachAfter returns the reach of an argument that follows a test with the reach before. If the
// result of that test is known, skips tells whether it leaves the argument out.
func reachAfter(before reach, known, skips bool) reach {
	switch {
	case !known:
		return max(before, sometimes)
	case skips:
		return never
	}
	return before
}

// decide returns the value that e has for all records, if its constants determine one.
func decide(e *expr.Expr) (v row.Value, known bool) {
	switch {
	case e.Constant():
		v, err := valueOfConstant(e)
		return v, err == nil
	case isCall(e, "AND", "OR"):
		deciding := row.OfBool(e.Name == "OR")
		return deciding, slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool {
			v, known := decide(arg)
			return known && v == deciding
		})
	case isCall(e, "IS TRUE", "NOT"):
		v, known = decide(e.Args[0])
		return row.OfBool(isTrue(v) == (e.Name == "IS TRUE")), known
	}
	return null, false
}
