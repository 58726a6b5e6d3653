package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
)

// Find returns the index of the only match of name in names. Otherwise it returns -1, and reports
// an error unless the check has already given up (Exhausted). The parameter what is "column" or
// "table", for the message.
func (b *Binder) Find(what string, name syntax.Name, names []string) int {
	switch found := syntax.MatchNames(name, names); {
	case len(found) == 1:
		return found[0]
	case b.Exhausted():
	case len(found) > 1:
		b.Errorf(name.Pos, "%s matches several %ss; give them different names", name.Text, what)
	default:
		b.Errorf(name.Pos, "unknown %s %s%s", what, name.Text, suggest(what, name, withoutDerived(names)))
	}
	return -1
}

// suggest returns the end of the error for an unknown name: a similar name, a likely mistake, or
// the list of all names if it is short.
func suggest(what string, name syntax.Name, names []string) string {
	const mostListed = 12
	switch hint := nearest.Hint(name.Text, names); {
	case hint != "":
		return hint
	case name.Quoted && what == "column":
		return "; a string takes single quotes"
	case len(names) == 0 && what == "table":
		return "; declare it with CREATE TABLE, or give weir sql --input " + name.Text + "=FILE or --brokers"
	case len(names) == 0 || len(names) > mostListed:
		return ""
	}
	return fmt.Sprintf(", expected one of %s", strings.Join(names, ", "))
}

// withoutDerived returns the names that a script can use.
func withoutDerived(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return strings.HasPrefix(name, DerivedMark) || strings.HasPrefix(name, QualifyPrefix) || name == QualifyAlias
	})
}

// DerivedMark starts the aliases that the rewrites in package check generate: those of subqueries,
// and those of the columns that are added for ORDER BY. A script cannot use these names.
const DerivedMark = "$derived"

// QualifyAlias names a ROW_NUMBER that is written in QUALIFY.
const QualifyAlias = "rank$"

// QualifyPrefix begins the names of the other values that only QUALIFY reads.
const QualifyPrefix = "qualify$"

// Unnamed starts the name of a column without an alias.
const Unnamed = "EXPR$"
