package bind

import (
	"regexp"

	"github.com/weirstream/weir/sql/syntax"
)

// groupReference matches the ways in which other dialects name a group in a replacement.
var groupReference = regexp.MustCompile(`[$\\][1-9]|\$\{[1-9]\}`)

// warnOfGroupReference warns if the call e is a REGEXP_REPLACE that seems to insert a group of its pattern.
func warnOfGroupReference(b *Binder, e *syntax.Expr) {
	if e.Text != "REGEXP_REPLACE" || len(e.Args) != 3 {
		return
	}
	pattern, replacement := e.Args[1], e.Args[2]
	reference := groupReference.FindString(replacement.Text)
	if reference == "" || pattern.Kind != syntax.Literal {
		return
	}
	if compiled, err := regexp.Compile(pattern.Text); err == nil && compiled.NumSubexp() > 0 {
		b.Warnf(replacement.Pos, "REGEXP_REPLACE writes %s as plain text, as in Flink; "+
			"to insert a group, write regexReplace(text, pattern, '$1')", reference)
	}
}
