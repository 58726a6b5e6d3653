package args

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/verb"
)

// Scalars returns the values with a text, at any depth of a list of checked arguments.
func Scalars(list []verb.Arg) (scalars []verb.Arg) {
	for _, a := range list {
		if a.Text != "" {
			scalars = append(scalars, a)
		}
		scalars = append(scalars, Scalars(a.Items)...)
	}
	return scalars
}

// Replace returns a copy of checked arguments in which the scalars have the given texts, by path.
func Replace(list []verb.Arg, texts map[string]string) []verb.Arg {
	replaced := slices.Clone(list)
	for i, a := range list {
		if text, ok := texts[a.Path]; ok && a.Text != "" {
			replaced[i].Text = text
		}
		replaced[i].Items = Replace(a.Items, texts)
	}
	return replaced
}

// Around returns the texts that verb.Arg.Slice has removed to get part. It reports false if part is
// not from one of scalars.
func Around(scalars []verb.Arg, part verb.Arg) (prefix, suffix string, ok bool) {
	i := slices.IndexFunc(scalars, func(a verb.Arg) bool { return a.Path == part.Path })
	if i < 0 {
		return "", "", false
	}
	whole := []rune(scalars[i].Text)
	prefix = string(whole[:min(part.Offset, len(whole))])
	suffix, ok = strings.CutPrefix(scalars[i].Text, prefix+part.Text)
	return prefix, suffix, ok
}
