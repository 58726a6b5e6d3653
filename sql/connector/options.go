package connector

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// maxOptions limits the options of a table and the SET statements of a script, and maxKey a key.
const maxOptions, maxKey = 200, 256

// options holds the options that have not been taken yet.
type options struct {
	// at is the position for errors about a missing option.
	at     syntax.Pos
	rest   []syntax.Option
	report *syntax.Report
	// known are the keys that have been asked for. The error for an unknown key suggests the
	// nearest.
	known []string
	// earlier is the number of errors that the report had when these options were created, so that
	// failed can tell whether they have added any.
	earlier int
}

// newOptions returns the options in list. It reports too many options, a key that is too long, and
// a key that seems to include its value. Of a repeated key, the last value applies.
func newOptions(at syntax.Pos, list []syntax.Option, report *syntax.Report) *options {
	o := &options{at: at, report: report, earlier: len(report.Errors)}
	for i, option := range list {
		switch {
		case i == maxOptions, len(option.Key) > maxKey:
			report.Errorf(option.Pos, "there may be %d options, with keys of up to %d bytes", maxOptions, maxKey)
			return o
		case hasValue(option.Key):
			report.Errorf(option.Pos, "the key has a space or a sign such as =, and is not shown because it may hold "+
				"a secret; write 'KEY' = 'VALUE'")
		case o.has(option.Key):
			report.Warnf(option.Pos, "%s is set twice, and the last value applies", QuoteKey(option.Key))
			o.takeFunc(func(key string) bool { return key == option.Key })
			o.rest = append(o.rest, option)
		default:
			o.rest = append(o.rest, option)
		}
	}
	return o
}

// setting returns the value of o under a dotted path of the pipeline file, such as kafka.brokers.
func setting(o syntax.Option, path string) Setting {
	return Setting{o.Pos, strings.Split(path, "."), o.Value}
}

func (o *options) failed() bool { return len(o.report.Errors) > o.earlier }

func (o *options) has(key string) bool {
	return slices.ContainsFunc(o.rest, func(option syntax.Option) bool { return option.Key == key })
}

func (o *options) hasPrefix(prefix string) bool {
	return slices.ContainsFunc(o.rest, func(option syntax.Option) bool { return strings.HasPrefix(option.Key, prefix) })
}

func (o *options) takeFunc(matches func(key string) bool) (taken []syntax.Option) {
	var rest []syntax.Option
	for _, option := range o.rest {
		if matches(option.Key) {
			taken = append(taken, option)
		} else {
			rest = append(rest, option)
		}
	}
	o.rest = rest
	return taken
}

// take removes the option with a key, and reports whether it was given. Its variables are not
// expanded; read does that.
func (o *options) take(key string) (syntax.Option, bool) {
	o.known = append(o.known, key)
	if taken := o.takeFunc(func(k string) bool { return k == key }); taken != nil {
		return taken[0], true
	}
	return syntax.Option{Pos: o.at}, false
}

// takePrefix returns the options whose keys start with prefix, without it.
func (o *options) takePrefix(prefix string) []syntax.Option {
	taken := o.takeFunc(func(key string) bool { return strings.HasPrefix(key, prefix) })
	for i := range taken {
		taken[i].Key = taken[i].Key[len(prefix):]
	}
	return taken
}

// choose takes an option that must have one of values, in upper or lower case, and returns that
// value as values spells it. It returns "" if the option is absent, and reports any other value as
// unsupported.
func (o *options) choose(key string, values ...string) string {
	option, given := o.read(key)
	if i := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, option.Value) }); i >= 0 {
		return values[i]
	}
	if given {
		o.report.Unsupported(option.Pos, "this value of '"+key+"'", "use '"+strings.Join(values, "' or '")+"'")
	}
	return ""
}

func (o *options) isTrue(key string) bool { return o.choose(key, "true", "false") == "true" }

// require is choose for an option that must be given.
func (o *options) require(key string, values ...string) string {
	if !o.has(key) {
		o.report.Errorf(o.at, "the table needs an option such as '%s' = '%s'", key, values[0])
	}
	return o.choose(key, values...)
}

// isListed reports whether key is in a list, in which an entry with a final dot is a prefix.
func isListed(list []string, key string) bool {
	return slices.ContainsFunc(list, func(entry string) bool {
		return key == entry || strings.HasSuffix(entry, ".") && strings.HasPrefix(key, entry)
	})
}

// ignore takes the listed keys. It warns of each key once in a script.
func (o *options) ignore(keys []string) {
	for _, option := range o.takeFunc(func(key string) bool { return isListed(keys, key) }) {
		o.report.Advise(option.Pos, "'"+option.Key+"' is ignored")
	}
}

func (o *options) refuseRest() { o.refusePrefix("") }

// refusePrefix reports the remaining options whose keys start with prefix as unknown.
func (o *options) refusePrefix(prefix string) {
	for _, option := range o.takeFunc(func(key string) bool { return strings.HasPrefix(key, prefix) }) {
		message := UnknownKey(option.Key, o.known)
		// The key is one of a source in a pipeline file. In SQL, those need the prefix 'weir.'.
		if slices.Contains(sourceKeys, option.Key) {
			message = "unknown option '" + option.Key + "', did you mean 'weir." + option.Key + "' in CREATE TABLE?"
		}
		o.report.Errorf(option.Pos, "%s", message)
	}
}
