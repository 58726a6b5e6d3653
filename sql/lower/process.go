package lower

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// This file writes the table functions with timers: those of the script, which become the verb call
// or process, and DELAY. Without on_time they get clock: wall, because their input has event time as
// soon as another query of its table needs that.

// process writes the call of a function of the script. A map for each table makes the events and
// gives them their key.
func (l *lowering) process(r *relation.Relation) stream {
	p, f := r.Call.Process, r.Call.Process.Declared
	var s stream
	for i, t := range p.Tables {
		in := l.relation(r.Call.Inputs[i])
		l.dropTombstones(&in, r)
		l.retime(&in, r, f.TableParams[i], t.Retime)
		events := l.operator(&in, r, f.TableParams[i]+"-events", r.Pos, "the values that "+f.Name.Text+" gets")
		events.setExpr("key", t.Key)
		events.setMap(t.Value)
		s.names = append(s.names, in.names...)
	}
	l.orderEvents(&s, r)

	o := l.withTimers(&s, r, "call", l.processBound(r))
	o.set("key", "key")
	if f.InGo {
		o.at(f.Name.Pos).set("process", f.Name.Text)
	}
	l.processOptions(o, f)

	declared := o.sub("table_function")
	declared.set("name", f.Name.Text)
	declared.set("returns", f.Returns.Element().String())
	setClock(declared, r)
	if p.ThenBy != nil {
		declared.setList("then_by", sortTexts(p.ThenBy)...)
	}
	return s
}

// orderEvents sorts the events of a function on the wall clock, if its call or the script asks for
// the order of time. Otherwise it warns if the order of a key is undefined.
func (l *lowering) orderEvents(s *stream, r *relation.Relation) {
	if r.Timed {
		return // the verb sorts
	}

	untimed := slices.ContainsFunc(r.Call.Inputs, func(in *relation.Relation) bool { return !l.timed[in] })
	if r.Call.Process.Sorts || l.Script.Session.InTimeOrder && !untimed {
		o := l.stateful(s, r, "sorted", "stream; records wait for the watermark")
		o.set("key", "key")
		o.set("filter", "true")
		o.set("order", "event_time")
		return
	}
	for _, u := range arrivalUsesOfCall(r) {
		l.warnOfArrival(u)
	}
}

// arrivalUsesOfCall returns a use for each input of a call that takes the rows of a key as they
// arrive.
func arrivalUsesOfCall(r *relation.Relation) (uses []*arrivalUse) {
	if !r.HasTimers() || needsTime(r) {
		return nil
	}
	for i, key := range r.Call.Keys() {
		subject := r.Call.Function + " without on_time"
		uses = append(uses, &arrivalUse{pos: r.Pos, subject: subject, input: r.Call.Inputs[i], key: key})
	}
	return uses
}

// processOptions writes the options of CREATE FUNCTION into its operator.
func (l *lowering) processOptions(o section, f *syntax.Function) {
	for _, option := range f.Options {
		path := strings.SplitN(option.Key, ".", 2)
		switch {
		case option.Key == "ttl":
		case option.Key == "retry.after":
			pauses, _ := connector.Expand(option, l.report)
			o.at(option.Pos).sub("retry").setList("after", strings.Split(strings.ReplaceAll(pauses, " ", ""), ",")...)
		case path[0] == "on_error", path[0] == "dead_letter", path[0] == "retry":
			o.apply([]connector.Setting{{Pos: option.Pos, Path: path, Value: option.Value}})
		default:
			o.apply([]connector.Setting{{Pos: option.Pos, Path: slices.Insert(path, 0, "call"), Value: option.Value}})
		}
	}
	if ttl := l.processTTL(f); connector.Expires(ttl) {
		o.set("ttl", ttl)
	}
}

// processTTL returns the TTL of the state of f, which is that of the script unless f has its own.
func (l *lowering) processTTL(f *syntax.Function) string {
	var own string
	for _, option := range f.Options {
		if option.Key == "ttl" {
			own = connector.Duration(option, l.report)
		}
	}
	return cmp.Or(own, l.Script.Session.TTL)
}

// processBound describes what limits the state of a Process.
func (l *lowering) processBound(r *relation.Relation) string {
	if ttl := l.processTTL(r.Call.Process.Declared); connector.Expires(ttl) {
		return "state expires after " + ttl
	}
	return "state is kept until the function deletes it"
}

// delayBound describes what limits the state of DELAY.
const delayBound = "a row leaves at its time"

// delay writes DELAY.
func (l *lowering) delay(r *relation.Relation) stream {
	d, s := r.Call.Delay, l.relation(r.Call.Inputs[0])
	l.retime(&s, r, "delay", d.Retime)
	o := l.withTimers(&s, r, "delay", delayBound)
	s.tombstones = false // the verb drops them
	o.setExpr("key", d.Key)
	o.sub("delay").setExpr("until", expr.InMillis(d.Until))
	setClock(o.sub("delay"), r)
	return s
}

// withTimers adds the operator of a call, whose state is limited as bound says.
func (l *lowering) withTimers(s *stream, r *relation.Relation, role, bound string) section {
	for other := range l.stateOf {
		if r.Call.HasUID && other.HasTimers() && other.Name == r.Name && other.Pos != r.Pos {
			l.report.Errorf(max(r.Pos, other.Pos), "two calls have the uid '%s'; give each its own, "+
				"or make one call in a view", r.Name)
		}
	}
	if r.Timed {
		return l.stateful(s, r, role, "stream; results wait for the watermark; "+bound)
	}

	if l.Local != nil {
		l.report.Warnf(r.Pos, "%s goes by the wall clock, and the query does not wait for that once its input has ended; "+
			"add on_time, or try it with weir test", r.Call.Function)
	}
	return l.stateful(s, r, role, "stream without event time; "+bound)
}

func setClock(verb section, r *relation.Relation) {
	if !r.Timed {
		verb.set("clock", "wall")
	}
}

// ofTimers fills in the summary of a Process or a Delay.
func (s summarizer) ofTimers(about *scriptnames.Summary, r *relation.Relation) {
	key := forEach(keyColumns(r.Call.Keys()[0], r))
	switch {
	case r.Call.Process != nil:
		about.Stores, about.Lifetime = "the state and the timers of "+r.Call.Function+key, s.processBound(r)
		about.Writes = "as rows arrive, and when the wall clock reaches a timer"
		if r.Timed {
			about.Writes = "when the watermark passes the time of a row or a timer"
		}
	case r.Timed:
		about.Stores, about.Lifetime = "the rows that wait", delayBound
		about.Writes = "when the watermark passes the time until which a row waits"
	default:
		about.Stores, about.Lifetime = "the rows that wait", delayBound
		about.Writes = "when the wall clock reaches the time until which a row waits"
	}
}
