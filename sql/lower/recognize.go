package lower

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
)

// recognize writes MATCH_RECOGNIZE as the verb match. The verb emits only the values that MEASURES
// reads, such as LAST(A.x). The query that reads r computes the expressions of MEASURES from them.
func (l *lowering) recognize(r *relation.Relation) stream {
	k := r.Recognize
	s := l.relation(k.Input)
	// Each of these calls adds an operator, if one is needed. A tombstone is no row, and must not
	// reach the pattern. retime sets the event time that the match goes by, so it precedes the sort.
	l.dropTombstones(&s, r)
	l.retime(&s, r, "match", k.Retime)
	l.orderFor(&s, r, "match-sorted", arrivalUseOf(r))
	within := l.matchWithin(r)
	about := "stream; results wait for the watermark"
	if k.OnArrival {
		about = "stream"
	}
	o := l.stateful(&s, r, "match", about+"; a partial match may last "+within)
	o.setExpr("key", k.Key)
	m := o.sub("match")
	m.set("pattern", k.Pattern.String())
	m.set("within", within)
	m.set("skip", k.Skip)
	if k.ThenBy != nil {
		m.setList("then_by", sortTexts(k.ThenBy)...)
	}
	if k.Limit > 0 {
		m.set("limit", strconv.Itoa(k.Limit))
	}
	matchValues(m, "values", k.Tested)
	for _, c := range k.Conditions {
		m.sub("define").setExpr(c.Field, c.Value)
	}
	matchValues(m, "select", k.Measured)
	if k.Timeouts {
		m.set("timeout", "timeout")
		// The partial matches that time out leave through a second output, which the readers get
		// too.
		s.names = append(s.names, o.key.Value+".timeout")
	}
	if k.OnArrival {
		o.set("order", "arrival")
	} else {
		l.inEventTime(r) // a record can be late for the match, so the sources need on_late
	}
	return s
}

// matchWithin returns the option within of the verb match: how long a partial match is kept. If
// nothing limits that, the script gets a warning, unless it sets the TTL to forever or runs locally.
func (l *lowering) matchWithin(r *relation.Relation) string {
	switch k := r.Recognize; {
	case k.Within > 0:
		return duration(k.Within)
	case connector.Expires(k.TTL):
		return k.TTL
	case k.TTL == "" && l.Local == nil:
		l.report.Warnf(r.Pos, "MATCH_RECOGNIZE keeps partial matches forever; add WITHIN INTERVAL '1' HOUR "+
			"after PATTERN, or %s", setATTL)
	}
	return "forever"
}

// warnOfLastMatches is for a MATCH_RECOGNIZE r whose results enter a step in event time. Without
// WITHIN or a TTL, a pattern such as A B+ can wait for further rows until a bounded input ends. Its
// match is then late for that step, so the script gets a warning. A pattern of fixed length never
// waits.
func (l *lowering) warnOfLastMatches(r *relation.Relation) {
	k := r.Recognize
	varies := slices.ContainsFunc(k.Pattern, func(s rowpattern.Step) bool { return s.Min != s.Max })
	ends := l.Local != nil || l.Until != ""
	if varies && ends && k.Within == 0 && !connector.Expires(k.TTL) {
		l.report.Warnf(r.Pos, "a match that only the end of the input decides is late for the next step "+
			"in event time; to include it, add WITHIN INTERVAL '1' HOUR after PATTERN")
	}
}

// sortTexts returns terms as entries of the option then_by, such as sql("...") desc.
func sortTexts(terms []relation.Term) (texts []string) {
	directions := map[bool]string{false: " asc", true: " desc"}
	for _, t := range terms {
		texts = append(texts, expression(t.Value.FullText())+directions[t.Descending])
	}
	return texts
}

// matchValues writes values below a key of the verb match, each in the form
// function(variable.expression, offset). It leaves out the parts that a value lacks.
func matchValues(match section, key string, values map[string]relation.MatchValue) {
	for _, field := range slices.Sorted(maps.Keys(values)) {
		v := values[field]
		arguments := v.Variable
		if v.Argument != nil {
			arguments = strings.TrimPrefix(v.Variable+"."+expression(v.Argument.FullText()), ".")
		}
		if v.Offset > 0 {
			arguments += ", " + strconv.Itoa(v.Offset)
		}
		match.sub(key).at(v.Pos).set(field, v.Function+"("+arguments+")")
	}
}
