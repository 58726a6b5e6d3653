package lower

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
)

// over writes the calls with OVER that share a partition and an order.
func (l *lowering) over(r *relation.Relation) (s stream) {
	v, in := r.Over, r.Over.Input
	// A query with several partitions or orders has a series of these steps. Only the first one
	// needs the map that computes the operands of all calls.
	if in.Over != nil {
		s = l.relation(in)
	} else {
		s = l.steps(in)
		l.operator(&s, r, "operands", r.Pos, describe(r.Facts)).setMap(slices.Concat(in.Columns, in.Hidden))
	}
	// The steps before the verb: retime sets the event time by which the calls are ordered, if the
	// stream has another. orderFor sorts the input of calls that take their rows in arrival order,
	// if the script asks for the order of time.
	l.retime(&s, r, v.Role, v.Retime)
	l.orderFor(&s, r, v.Role+"-sorted", arrivalUseOf(r))
	about, ttl := l.overBound(r)
	o := l.stateful(&s, r, v.Role, describe(r.Facts)+"; "+about)
	s.tombstones = false // the verb over ignores tombstones, so its results have none
	o.setExpr("key", v.Key)
	fields := o.sub("over").sub("select")
	for _, column := range slices.Concat(r.Columns[:len(in.Columns)], r.Hidden) {
		fields.set(column.Field, passedOn(column))
	}
	for _, call := range v.Calls {
		fields.at(call.Pos).set(call.Field, overCall(call))
	}
	if v.ThenBy != nil {
		o.sub("over").setList("then_by", sortTexts(v.ThenBy)...)
	}
	if ttl != "" {
		o.sub("over").set("ttl", ttl)
	}
	if !v.OnArrival {
		o.key.HeadComment += "; results wait for the watermark"
		l.inEventTime(r) // records can be late here, so the sources need a policy for them
	} else if l.timed[r] {
		// The query wants the order of arrival, but the verb would sort an input with event time.
		o.set("order", "arrival")
	}
	return s
}

// An expression can read a field by its name if that matches bareName and not exprKeyword.
var (
	bareName    = regexp.MustCompile(`^[A-Za-z]\w*$`)
	exprKeyword = regexp.MustCompile(
		`(?i)^(and|or|not|in|if|else|let|contains|matches|startsWith|endsWith|true|false|nil|null)$`)
)

// passedOn returns the expression with which the verb over copies the field of c. It prefers the
// bare name of the field to sql(...), because checkpoints then describe the copy as the field
// itself. So the operators downstream keep their state if an edit puts a further OVER before them.
func passedOn(c relation.Column) string {
	if bareName.MatchString(c.Field) && !exprKeyword.MatchString(c.Field) {
		return c.Field
	}
	return expression(c.Value.FullText())
}

// overCall returns c as a field of the verb over, such as sum(sql("...")).rows(3). Unlike
// PRECEDING, the number in rows includes the current row.
func overCall(c relation.OverCall) string {
	var args []string
	if c.Argument != nil {
		args = append(args, expression(c.Argument.FullText()))
	}
	if c.Limit() > 0 {
		args = append(args, strconv.Itoa(c.Limit()))
	}
	if c.Offset != "" {
		args = append(args, c.Offset)
	}
	if c.Default != nil {
		args = append(args, expression(c.Default.FullText()))
	}
	switch text := c.Function + "(" + strings.Join(args, ", ") + ")"; {
	case c.Preceding == bind.Unbounded && c.Range:
		return text + ".range()"
	case c.Preceding == bind.Unbounded:
		return text
	case c.Range:
		return fmt.Sprintf("%s.range(%q)", text, duration(c.Preceding))
	default:
		return fmt.Sprintf("%s.rows(%d)", text, c.Preceding+1)
	}
}

// endsWithRange reports whether all frames of v are spans of time, so that it needs no TTL.
func endsWithRange(v *relation.Over) bool {
	outlasts := func(c relation.OverCall) bool { return !c.Range || c.Preceding == bind.Unbounded }
	return !slices.ContainsFunc(v.Calls, outlasts)
}

// overBound describes what limits the state, and returns the TTL if one applies. In a job, it warns of
// state without a limit.
func (l *lowering) overBound(r *relation.Relation) (about, ttl string) {
	// kept names what makes the state grow without a limit, and stays empty if nothing does.
	v, kept := r.Over, ""
	for _, c := range v.Calls {
		if c.Distinct() && c.Preceding == bind.Unbounded {
			kept = "DISTINCT value"
		}
	}
	if len(v.Key.Args) > 0 {
		kept = "partition"
	}
	switch {
	case endsWithRange(v):
		return "state ends with its RANGE", ""
	case connector.Expires(v.TTL):
		return "state expires after " + v.TTL, v.TTL
	// Warn only if no TTL is set. A user who has set connector.Forever has accepted the growth.
	case v.TTL == "" && kept != "" && l.Local == nil:
		l.report.Warnf(r.Pos, "OVER keeps every %s forever; %s", kept, setATTL)
	}
	return "state is kept forever", ""
}
