package clause

import (
	"strings"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

const lookupHint = "LOOKUP"

// Hints checks the hints of s. ttl is the duration in STATE_TTL, or else the TTL of the session. An
// entry of STATE_TTL that HintedTTL has applied to an input of a join is ignored here. previously is
// the former name of the query, from the hint PREVIOUSLY, or empty.
func (b *Builder) Hints(s *syntax.Select) (ttl, previously string) {
	ttl = b.Session.TTL
	for _, h := range s.Hints {
		switch name := strings.ToUpper(h.Name.Text); {
		case name == lookupHint: // package joins checks it
		case name != "PREVIOUSLY" && name != "STATE_TTL":
			b.Warnf(h.Name.Pos, "the hint %s is ignored; Weir knows LOOKUP, PREVIOUSLY and STATE_TTL", name)
		// PREVIOUSLY takes exactly one argument, which has no value. STATE_TTL takes one or more
		// pairs.
		case len(h.Args) == 0 || len(h.Args) > 1 && name == "PREVIOUSLY" || (h.Args[0].Value == "") != (name == "PREVIOUSLY"):
			b.Errorf(h.Name.Pos, "expected PREVIOUSLY('old_name') or STATE_TTL('table' = '1 d')")
		case name == "PREVIOUSLY":
			previously = h.Args[0].Key
		default:
			for _, entry := range h.Args {
				if !b.JoinHints[entry.Pos] {
					ttl = connector.Duration(entry, b.Report)
				}
			}
		}
	}
	return ttl, previously
}

// TTLEntries returns the arguments of all STATE_TTL hints.
func TTLEntries(hints []syntax.Hint) (entries []syntax.Option) {
	for _, h := range hints {
		if strings.EqualFold(h.Name.Text, "STATE_TTL") {
			entries = append(entries, h.Args...)
		}
	}
	return entries
}

// HintedTTL returns the TTL that STATE_TTL gives to the input of a join with the given alias, or
// else ttl. It marks that entry as used, so that Hints does not apply it to the query's own state.
func HintedTTL(b *Builder, q Context, alias, ttl string) string {
	for _, entry := range TTLEntries(q.Hints) {
		if strings.EqualFold(entry.Key, alias) {
			ttl, b.JoinHints[entry.Pos] = connector.Duration(entry, b.Report), true
		}
	}
	return ttl
}

// LookupHints returns the hints with the name LOOKUP.
func LookupHints(hints []syntax.Hint) (list []syntax.Hint) {
	for _, h := range hints {
		if strings.EqualFold(h.Name.Text, lookupHint) {
			list = append(list, h)
		}
	}
	return list
}

// WarnOfUnusedLookups warns of each hint LOOKUP that no join has applied.
func WarnOfUnusedLookups(b *Builder, hints []syntax.Hint) {
	for _, h := range LookupHints(hints) {
		if !b.JoinHints[h.Name.Pos] {
			b.Warnf(h.Name.Pos, "the hint LOOKUP is ignored, because its 'table' names no table outside Kafka that this "+
				"SELECT joins FOR SYSTEM_TIME AS OF")
		}
	}
}
