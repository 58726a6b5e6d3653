package expr

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/function"
)

// Contains reports whether e or one of its parts passes a test. e may be nil.
func (e *Expr) Contains(test func(*Expr) bool) bool {
	return e != nil && (test(e) || slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Contains(test) }))
}

// Calls reports whether e itself is a call of one of the named functions.
func (e *Expr) Calls(names ...string) bool { return e.Op == Call && slices.Contains(names, e.Name) }

// Walk calls f for e and all its parts.
func (e *Expr) Walk(f func(*Expr)) {
	f(e)
	for _, arg := range e.Args {
		arg.Walk(f)
	}
}

// ReadsField reports whether any part of e reads a field.
func ReadsField(e *Expr, field string) bool {
	return e.Contains(func(part *Expr) bool { return part.Op == Field && part.Name == field })
}

// ReadsKey reports whether any part of e reads the key of the record.
func ReadsKey(e *Expr) bool {
	return e.Op == Part && e.Name == "KEY" || slices.ContainsFunc(e.Args, ReadsKey)
}

// Includes reports whether part occurs in e.
func Includes(e, part *Expr) bool {
	return e.Text == part.Text || slices.ContainsFunc(e.Args, func(arg *Expr) bool { return Includes(arg, part) })
}

// Repeatable reports whether the value of e depends only on the record.
func (e *Expr) Repeatable() bool {
	return !e.Contains(func(part *Expr) bool { return IsClock(part) || part.Calls("secretEnv", "secretFile", UserCall) })
}

// KeepsArguments reports whether the outermost operation of e gives different results for different
// arguments, so that a unique key stays unique through it. Hashes count as free of collisions.
// CONCAT qualifies only with a single argument that varies, because 'a' || 'bc' equals 'ab' || 'c'.
func KeepsArguments(e *Expr) bool {
	switch e.Name {
	case "CAST":
		// A nested value loses its structure as a string: ARRAY['a, b'] and ARRAY['a', 'b'] both become
		// [a, b].
		if e.Op == Cast && e.Args[0].Type.IsNested() && !e.Type.IsNested() {
			return false
		}
		return e.Op == Cast && unique.KeepsApart(withoutZone(e.Args[0]).Type, e.Type)
	case "CONCAT":
		return len(slices.DeleteFunc(slices.Clone(e.Args), (*Expr).Constant)) == 1
	case "KEY_OBJECT", "ROW", "NAMED_ROW", "ARRAY", "JSON_OBJECT", "JSON_TIME", "TO_LOCAL", "FROM_LOCAL",
		"MD5", "SHA256", "hmacSHA256", "uuid5":
		return true
	}
	return false
}

// withoutZone returns the time that e converts if e is a call of FROM_LOCAL, and otherwise e. That
// call keeps the digits after the seconds, so its argument tells whether a cast loses any.
func withoutZone(e *Expr) *Expr {
	if e.Op == Call && e.Name == "FROM_LOCAL" {
		return e.Args[0]
	}
	return e
}

// UserCall is the Name of a call to a function that the script declares with CREATE FUNCTION, or to
// a built-in one that runs in the same way (see IsSupplied). Args[0] is the function's name.
// Args[1] is a NAMED_ROW of the arguments, or TRUE if there are none. An optional Args[2] is the
// site; see Site. No pipeline file has such a call, because analysis.Hoister replaces it by a field
// that an operator of its own computes.
const UserCall = "USER_CALL"

// IsUserCall reports whether e is a UserCall.
func IsUserCall(e *Expr) bool { return e.Calls(UserCall) }

// Site returns the position in the script of a UserCall that needs a result of its own. In SELECT
// token(), token(), the two calls have equal texts, and only their sites tell them apart. Site
// returns "" for a UserCall that may share the result of an equal call, and for all other
// expressions.
func Site(e *Expr) string {
	if !IsUserCall(e) || len(e.Args) < 3 {
		return ""
	}
	return e.Args[2].Name
}

// CallsFunction reports whether e calls a function of the script. e may be nil.
func (e *Expr) CallsFunction() bool { return e.Contains(IsUserCall) }

// IsSupplied reports whether e is a random seed, a UUID or the current watermark. An expression cannot
// compute those from the record, so a separate operator supplies them, as for a user's function.
func IsSupplied(e *Expr) bool {
	names := []string{function.SuppliedRandom, function.SuppliedUUID, function.SuppliedWatermark}
	return IsUserCall(e) && slices.Contains(names, e.Args[0].Name)
}
