package lower

import (
	"regexp"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
)

// The lowering writes expressions into the pipeline file as text. To move the calls of user
// functions into operators of their own (user_functions.go), it must change them afterward. This
// file finds the expressions in the file, parses them again, and writes them back. An expression may be
// followed by guards: its error is ignored for a row that fails one of those conditions.

// These patterns match the text sql("...", ...) that expression() returns.
var (
	quotedText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	sqlForm    = regexp.MustCompile(`sql\((?:` + quotedText.String() + `(?:, )?)+\)`)
)

// formula is a value of a Document with expressions in it, such as sum(sql("...")).
type formula struct {
	// section is the YAML key with that value.
	section
	// forms has, for each sql(...), the expression and then its guards.
	forms [][]*expr.Expr
	// asRead is what formula.text returned before any change.
	asRead string
}

// child returns the key at index i of the mapping.
func (s section) child(i int) section {
	path := s.path + "." + s.value.Content[i].Value
	return section{s.doc, path, s.doc.positions[path], s.value.Content[i], s.value.Content[i+1]}
}

// children returns the keys of a mapping, or the elements of a list.
func (s section) children() (all []section) {
	for i, n := range s.value.Content {
		if s.value.Kind == yaml.SequenceNode {
			all = append(all, section{s.doc, s.path, s.pos, s.key, n})
		} else if i%2 == 0 {
			all = append(all, s.child(i))
		}
	}
	return all
}

// find returns a key below s. Its value is empty if s lacks it.
func (s section) find(path ...string) section {
	for _, name := range path {
		i := s.index(name)
		if i < 0 {
			return section{value: new(yaml.Node)}
		}
		s = s.child(i)
	}
	return s
}

// formulas returns the formulas that the lowering has written in s and below it. It skips the
// values that options of the script give, even if they look like sql(...).
func (s section) formulas() (all []formula) {
	for _, below := range s.children() {
		all = append(all, below.formulas()...)
	}
	if s.doc.Given[s.path] != nil {
		return all
	}

	f := formula{section: s}
	for _, form := range sqlForm.FindAllString(s.value.Value, -1) {
		var parts []*expr.Expr
		for _, quoted := range quotedText.FindAllString(form, -1) {
			text, _ := strconv.Unquote(quoted) // strconv.Quote has written it
			e, err := bind.Canonical(text)
			if err != nil {
				s.doc.report.Errorf(s.pos, "%v", err)
				return nil
			}
			parts = append(parts, e)
		}
		f.forms = append(f.forms, parts)
	}

	if f.forms == nil {
		return all
	}
	f.asRead = f.text()
	return append(all, f)
}

func (f formula) callsFunction() bool {
	return slices.ContainsFunc(f.forms, func(parts []*expr.Expr) bool { return parts[0].CallsFunction() })
}

// write stores the expressions in the Document. It leaves out the guards that still call a user's
// function, because only an operator of its own can make such a call. A formula without a change
// keeps its original text, because checkpoints store that text.
func (f formula) write() {
	for i, parts := range f.forms {
		f.forms[i] = append(parts[:1], slices.DeleteFunc(parts[1:], (*expr.Expr).CallsFunction)...)
	}
	if text := f.text(); text != f.asRead {
		f.value.Value = text
	}
}

// text returns the value with each sql(...) written again from the matching entry of f.forms.
func (f formula) text() string {
	rest := f.forms
	return sqlForm.ReplaceAllStringFunc(f.value.Value, func(string) string {
		parts := rest[0]
		rest = rest[1:]
		return expression(parts[0].FullText(), parts[1:]...)
	})
}
