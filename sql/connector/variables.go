package connector

import (
	"errors"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/syntax"
)

// Most options are copied into a Setting with their references to environment variables, so that
// EXPLAIN shows no secret. Package config expands them later. But this package must know the values
// of some options to decide what they mean. This file expands those.

// Expand returns the value of an option with its variables replaced. It reports false after an error.
func Expand(o syntax.Option, report *syntax.Report) (string, bool) {
	text, err := envref.Expand(o.Value)
	if errors.Is(err, envref.ErrSyntax) {
		err = envref.ErrSyntax // the original error quotes the value, which may be a secret
	}
	if err != nil {
		report.Errorf(o.Pos, "'%s': %v", o.Key, err)
		return "", false
	}
	return text, true
}

// read takes an option, and replaces the variables in its value. After an error, the option counts
// as absent.
func (o *options) read(key string) (syntax.Option, bool) {
	option, ok := o.take(key)
	if ok {
		option.Value, ok = Expand(option, o.report)
	}
	return option, ok
}

// peek returns the value of an option with its variables replaced, and reports no errors. A
// reference that cannot be replaced stays in the result.
func peek(o syntax.Option) string {
	text, _ := envref.Expand(o.Value)
	return text
}

// expanded returns the value of a setting with its variables replaced, as far as they can be.
func (s Setting) expanded() string { return peek(syntax.Option{Value: s.Value}) }

// SharesTopic reports whether two tables name the same topic once their variables are replaced. Two
// patterns count only if they are equal.
func (t *Table) SharesTopic(other *Table) bool {
	if t.Choice != nil && other.Choice != nil && t.Choice.Pattern != "" && t.Choice.Pattern == other.Choice.Pattern {
		return true
	}
	return slices.ContainsFunc(t.namedTopics(), other.hasTopic) || slices.ContainsFunc(other.namedTopics(), t.hasTopic)
}

// namedTopics returns the topic or the list of topics, and nothing for a pattern.
func (t *Table) namedTopics() []string {
	switch {
	case t.Choice != nil:
		return t.Choice.List
	case t.Topic == "":
		return nil
	}
	return []string{peek(syntax.Option{Value: t.Topic})}
}

func (t *Table) hasTopic(name string) bool {
	if t.Choice == nil || t.Choice.Pattern == "" {
		return slices.Contains(t.namedTopics(), name)
	}
	matches, _ := regexp.MatchString("^(?:"+peek(syntax.Option{Value: t.Choice.Pattern})+")$", name)
	return matches // the compiler reports an invalid pattern
}

// translated returns o with its value in Weir's spelling, which translate gives. A value keeps its
// references to variables, unless the expanded text needs a translation too.
func translated(o syntax.Option, translate func(string) string) syntax.Option {
	o.Value = translate(o.Value)
	if text, err := envref.Expand(o.Value); err == nil && translate(text) != text {
		o.Value = envref.Escape(translate(text))
	}
	return o
}
