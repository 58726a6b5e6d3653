package database

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

func braced(p sqltable.Piece) string {
	if p.Stored {
		return "{stored " + p.Name + "}"
	}
	return "{" + p.Name + "}"
}

var templates = []struct {
	lexicon    lexicon
	text, want string
	err        error
}{
	{postgresLexicon, `SET a=:a, b = :b::text WHERE (:größe);`, `SET a={a}, b = {b}::text WHERE ({größe})`, nil},
	{postgresLexicon, `:"a ""b" :stored.n :stored."x y" :stored`, `{a "b} {stored n} {stored x y} {stored}`, nil},
	{postgresLexicon, `':a' ":a" 'it''s :a' 'a\' :b`, `':a' ":a" 'it''s :a' 'a\' {b}`, nil},
	{postgresLexicon, `e'\' :a' $$ :a; $$ $x$ $$ :a $x$ :b`, `e'\' :a' $$ :a; $$ $x$ $$ :a $x$ {b}`, nil},
	{postgresLexicon, "a -- :a '\n:b /* /* */ :c */ /*+ hint */", "a  \n{b}   /*+ hint */", nil},
	{postgresLexicon, `list[1:n] || list[:a] ? f(x := :b) # a$1`, `list[1:n] || list[{a}] ? f(x := {b}) # a$1`, nil},
	{postgresLexicon, "a; -- the end\n", "a  \n", nil},
	{postgresLexicon, `a; COMMIT`, "", errSeveral},
	{postgresLexicon, `a = $1`, "", errPlaceholder},
	{postgresLexicon, `'a`, "", errUnclosed},
	{postgresLexicon, `$x$ a $$`, "", errUnclosed},
	{postgresLexicon, `/* /* */`, "", errUnclosed},
	{mySQLLexicon, "'\\' :a' \"\\\" :a\" `\\` :b # :c\n1--:d", "'\\' :a' \"\\\" :a\" `\\` {b}  \n1--{d}", nil},
	{mySQLLexicon, `/* /* */ :a $$ :b @n := '?'`, `  {a} $$ {b} @n := '?'`, nil},
	{mySQLLexicon, `DELETE FROM t /*!50700 WHERE id = :id */`, "", errExecuted},
	{mySQLLexicon, `DELETE FROM t /*M! LIMIT 1 */`, "", errExecuted},
	{mySQLLexicon, `'/*!' /* /*! */`, `'/*!'  `, nil},
	{mySQLLexicon, `a = ?`, "", errPlaceholder},
	{mySQLLexicon, `'a\'`, "", errUnclosed},
}

func TestReferencesAreFoundOnlyOutsideQuotesAndComments(t *testing.T) {
	for _, c := range templates {
		got, _, err := c.lexicon.parse(c.text)
		if text := got.Render(braced); text != c.want || !errors.Is(err, c.err) {
			t.Errorf("%q gives %q, %v; want %q, %v", c.text, text, err, c.want, c.err)
		}
	}
}

// A text without a comment or a semicolon loses nothing but its references.
func FuzzTemplate(f *testing.F) {
	for _, c := range templates {
		f.Add(c.text, c.lexicon.hasDollars)
	}
	f.Fuzz(func(t *testing.T, text string, isPostgres bool) {
		got, _, err := map[bool]lexicon{true: postgresLexicon, false: mySQLLexicon}[isPostgres].parse(text)
		if err != nil || strings.ContainsAny(text, `;#/-"`) {
			return
		}
		written := got.Render(func(p sqltable.Piece) string {
			if p.Stored {
				return ":stored." + p.Name
			}
			return ":" + p.Name
		})
		if written != text {
			t.Errorf("%q has become %q", text, written)
		}
	})
}

func TestAnAssignmentFollowsThoseThatReadItsColumn(t *testing.T) {
	reading := func(column string, read ...string) sqltable.Assignment {
		a := sqltable.Assignment{Column: column, Value: sqltable.Template{{Name: "b"}}}
		for _, name := range read {
			a.Value = append(a.Value, sqltable.Piece{Name: name, Stored: true})
		}
		return a
	}
	ordered, stuck := readersFirst([]sqltable.Assignment{
		reading("a", "a"), reading("b", "A"), reading("c", "b"), reading("x", "y"), reading("y", "x"),
	})

	var columns []string
	for _, a := range ordered {
		columns = append(columns, a.Column)
	}
	if !slices.Equal(columns, []string{"c", "b", "a"}) || len(stuck) != 2 {
		t.Errorf("the order is %q, and %d are stuck", columns, len(stuck))
	}
}
