package connector

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
)

// WithViewDefaults adds the defaults to the options of a materialized view: the connector
// upsert-kafka, with keys and values in JSON. If the view names another connector, it returns the
// options unchanged.
func WithViewDefaults(given []syntax.Option, report *syntax.Report) []syntax.Option {
	isOther := func(o syntax.Option) bool { return o.Key == "connector" && !strings.EqualFold(peek(o), "upsert-kafka") }
	if slices.ContainsFunc(given, isOther) {
		return given
	}

	if !slices.ContainsFunc(given, func(o syntax.Option) bool { return o.Key == "topic" }) {
		report.Errorf(given[0].Pos, "the view needs the option 'topic'; check its spelling, or add 'topic' = 'NAME'")
	}

	all := slices.Clone(given)
	// add appends the first of keys with value, unless the view has any of keys.
	add := func(value string, keys ...string) {
		if !slices.ContainsFunc(given, func(o syntax.Option) bool { return slices.Contains(keys, o.Key) }) {
			all = append(all, syntax.Option{Pos: given[0].Pos, Key: keys[0], Value: value})
		}
	}
	add("upsert-kafka", "connector")
	add(JSON, "key.format")
	add(JSON, "value.format", "format")
	return all
}

// RetentionKey is the key of a sink that RetentionOption sets.
const (
	RetentionKey    = "view.retention"
	RetentionOption = "weir." + RetentionKey
)

// viewRetention takes RetentionOption. As with a TTL, '0' keeps all rows.
func (t *Table) viewRetention(o *options) {
	if given, ok := o.take(RetentionOption); ok {
		given.Value = Duration(given, o.report)
		if given.Value != Forever {
			t.Sink = append(t.Sink, setting(given, RetentionKey))
		}
	}

	isTypo := func(key string) bool {
		return strings.HasPrefix(key, "weir.view.") && nearest.Match(key, []string{RetentionOption}) != ""
	}
	for _, typo := range o.takeFunc(isTypo) {
		o.report.Errorf(typo.Pos, "%s", UnknownKey(typo.Key, []string{RetentionOption}))
	}
}

// RetentionPos returns the place of RetentionOption, and reports whether the table has a retention.
func (t *Table) RetentionPos() (at syntax.Pos, found bool) {
	for _, s := range t.Sink {
		if strings.Join(s.Path, ".") == RetentionKey {
			return s.Pos, true
		}
	}
	return at, false
}
