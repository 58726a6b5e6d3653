package function

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/regex"
	"github.com/weirstream/weir/topology/row"
)

// These limit the memory of a call, which holds the positions of all groups for each match.
const maxMatches, maxGroups = 100_000, 100

// regexParam returns the parameter for a pattern. In all functions of this file, args[0] is the
// text and args[1] is the pattern. args[2], if there is one, is the group or the replacement.
func regexParam() param {
	return compiled("pattern", func(source string) (*regex.Pattern, error) {
		re, err := CompileRegexp(source)
		if err != nil {
			return nil, err
		}
		return regex.New(re), nil
	})
}

func patternOf(args []Arg) *regex.Pattern { return args[1].prepared.(*regex.Pattern) }

// CompileRegexp compiles a user's pattern, and limits its groups. The caller limits its length.
func CompileRegexp(source string) (*regexp.Regexp, error) {
	re, err := regexp.Compile(source)
	if invalid, ok := errors.AsType[*syntax.Error](err); ok {
		return nil, fmt.Errorf("not a regular expression: %s in %s", invalid.Code, quote([]byte(invalid.Expr)))
	}
	if err != nil {
		return nil, err
	}
	if re.NumSubexp() > maxGroups {
		return nil, fmt.Errorf("it has %d groups, expected at most %d", re.NumSubexp(), maxGroups)
	}
	return re, nil
}

func groupParam() param {
	return param{
		name: "group", kinds: []row.Kind{row.IsInt, row.IsString}, want: "the number or the name of a group", optional: true,
	}
}

// groupIndex returns the index of the group with the given name or number, or -1. A number must
// have its plain spelling: as in regexp.Expand, 01 is a name.
func groupIndex(re *regexp.Regexp, name string) int {
	if n, err := strconv.Atoi(name); err == nil && n >= 0 && n <= re.NumSubexp() && strconv.Itoa(n) == name {
		return n
	}
	return re.SubexpIndex(name)
}

// groupOf returns the group that a call extracts. The default is group 1, or the whole match (group
// 0) if the pattern has no groups.
func groupOf(args []Arg) (int, error) {
	re := patternOf(args).Regexp
	if len(args) < 3 {
		return min(re.NumSubexp(), 1), nil
	}
	if n := args[2].Int(); args[2].Kind() == row.IsInt && n >= 0 && n <= int64(re.NumSubexp()) {
		return int(n), nil
	}
	name, _ := args[2].AppendText(nil) // an int or a string cannot fail
	if i := groupIndex(re, string(name)); i >= 0 {
		return i, nil
	}
	return 0, inArgument(2, fmt.Errorf("the pattern has no group %s", quote(name)))
}

// withConstants returns a Function.check, which validates a call at compile time. Such a check gets
// null for each argument that is not a constant. The result calls check only if both the pattern and
// the third argument are constants.
func withConstants(check func(args []Arg) error) func([]Arg) error {
	return func(args []Arg) error {
		if len(args) < 3 || args[1].IsNull() || args[2].IsNull() {
			return nil
		}
		return check(args)
	}
}

func checkGroup(args []Arg) error {
	_, err := groupOf(args)
	return err
}

func regexExtract(args []Arg) (row.Value, error) {
	group, err := groupOf(args)
	if err != nil {
		return row.Value{}, err
	}
	text := args[0].Text()
	return submatch(text, patternOf(args).Find(text), group), nil
}

// submatch returns the text of a group, and null if nothing matched or the group did not take part
// in the match. match has the start and the end of each group, as package regexp returns them.
func submatch(text []byte, match []int, group int) row.Value {
	if match == nil || match[2*group] < 0 {
		return row.Value{}
	}
	return row.OfText(text[match[2*group]:match[2*group+1]:match[2*group+1]])
}

// Matches returns the positions of all matches and their groups, unless there are too many.
func Matches(p *regex.Pattern, text []byte) ([][]int, error) {
	matches := p.FindAll(text, maxMatches+1)
	if len(matches) > maxMatches {
		return nil, fmt.Errorf("the pattern matches more than %d times", maxMatches)
	}
	return matches, nil
}

func allMatches(args []Arg) ([][]int, error) {
	matches, err := Matches(patternOf(args), args[0].Text())
	return matches, inArgument(0, err)
}

func regexExtractAll(args []Arg) (row.Value, error) {
	group, err := groupOf(args)
	if err != nil {
		return row.Value{}, err
	}
	matches, err := allMatches(args)
	var parts [][]byte
	for _, match := range matches {
		if part := submatch(args[0].Text(), match, group); !part.IsNull() {
			parts = append(parts, part.Text())
		}
	}
	return listOf(parts), err
}

func regexSplit(args []Arg) (row.Value, error) {
	matches, err := allMatches(args)
	text, from := args[0].Text(), 0
	var parts [][]byte
	for _, match := range matches {
		if match[1] > 0 && match[0] < len(text) { // an empty match at either end splits nothing
			parts, from = append(parts, text[from:match[0]]), match[1]
		}
	}
	return listOf(append(parts, text[from:])), err
}

func listOf(parts [][]byte) row.Value {
	list := []byte{'['}
	for i, part := range parts {
		if i > 0 {
			list = append(list, ',')
		}
		list = lazyjson.AppendQuoted(list, part)
	}
	return composed(append(list, ']'))
}

// reference finds $$, ${NAME} and $NAME in a replacement.
var reference = regexp.MustCompile(`\$(?:\$|\{([\pL\p{Nd}_]+)\}|([\pL\p{Nd}_]+))`)

// checkReplacement refuses a reference to an unknown group, which would be replaced by nothing.
func checkReplacement(args []Arg) error {
	for _, m := range reference.FindAllSubmatch(args[2].Text(), -1) {
		if name := string(m[1]) + string(m[2]); name != "" && groupIndex(patternOf(args).Regexp, name) < 0 {
			return inArgument(2, fmt.Errorf("the pattern has no group %s; write $$ for a dollar sign, "+
				"and in a pipeline file $${1}x for group 1 before a letter", quote([]byte(name))))
		}
	}
	return nil
}

// regexReplace replaces each match. A reference such as $1 can add as many bytes as the whole match
// has, so the size of the result is checked before each expansion.
func regexReplace(args []Arg) (row.Value, error) {
	re, text, replacement := patternOf(args).Regexp, args[0].Text(), args[2].Text()
	matches, err := allMatches(args)
	if len(matches) == 0 {
		return args[0].Value, err
	}
	out, from, references := make([]byte, 0, len(text)), 0, bytes.Count(replacement, []byte("$"))
	for _, match := range matches {
		if len(out)+references*(match[1]-match[0]) > MaxResult {
			return row.Value{}, errTooLarge
		}
		out, from = append(out, text[from:match[0]]...), match[1]
		if references == 0 {
			out = append(out, replacement...)
		} else {
			out = re.Expand(out, replacement, text, match)
		}
	}
	return row.OfText(append(out, text[from:]...)), nil
}
