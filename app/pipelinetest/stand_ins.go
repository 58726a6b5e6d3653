package pipelinetest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/topology/invoke"
	recordstep "github.com/weirstream/weir/topology/step"
)

// standIn replaces a function of a script by the answers that a test file lists.
type standIn struct {
	name    string
	answers []cannedAnswer
}

// cannedAnswer is what a stand-in returns for the calls that have all the arguments in args. A call
// may have further arguments.
type cannedAnswer struct {
	// args has each argument by name, as a text that is the same for equal JSON values; see canonical.
	args map[string]string
	// timer is the name of the timer that the answer is for, or empty for a row. state is the state
	// that the key must have, in the form of args. It is empty if any will do.
	timer, state string

	results []invoke.Result
	err     error
	// newState and timers are the further effects. The time of a timer is relative to the event.
	newState []byte
	timers   []invoke.Timer
}

// parseStandIns reads the section "functions:" of a test file, which has a stand-in for each name.
func (p *parser) parseStandIns(functions entry) {
	if !functions.given() {
		return
	}

	for _, e := range p.entries(functions.value, functions.name) {
		s := standIn{name: e.name}
		for _, n := range p.items(e) {
			s.answers = append(s.answers, p.parseAnswer(n))
		}
		p.setup.standIns = append(p.setup.standIns, s)
	}
}

func (s standIn) function() invoke.Function {
	return invoke.Function{Name: invoke.StandIn(s.name), New: func() invoke.Func { return s.call }}
}

// parseAnswer reads one answer. The optional keys "args", "timer" and "state" tell for which calls it
// is. It has one of these keys: "returns" for a single result, "rows" for any number of results, or
// "rejects" for an error message. With "new_state" or "timers", it may have none of them.
func (p *parser) parseAnswer(n *yaml.Node) (a cannedAnswer) {
	fields := p.fields(n, "an answer", "args", "timer", "state", "returns", "rows", "rejects", "new_state", "timers")
	if args := fields["args"]; args.given() {
		a.args = map[string]string{}
		for _, e := range p.entries(args.value, args.name) {
			a.args[e.name] = canonicalJSON(p.appendJSON(nil, e.value))
		}
	}
	p.parseStateAndTimers(&a, fields)
	for _, key := range []string{"args", "timer", "state", "new_state", "timers"} {
		delete(fields, key)
	}

	switch {
	case len(fields) == 0 && (a.newState != nil || a.timers != nil):
	case len(fields) != 1:
		p.fault(n.Line, "an answer has exactly one of the keys returns, rows and rejects")
	case fields["returns"].given():
		a.results = []invoke.Result{{Value: p.appendJSON(nil, fields["returns"].value)}}
	case fields["rows"].given():
		for _, row := range p.items(fields["rows"]) {
			a.results = append(a.results, invoke.Result{Value: p.appendJSON(nil, row)})
		}
	default:
		text, _ := p.scalar(fields["rejects"])
		a.err = errors.New(text)
	}
	return a
}

// parseStateAndTimers reads the keys of an answer that only a function with state has.
func (p *parser) parseStateAndTimers(a *cannedAnswer, fields map[string]entry) {
	if timer := fields["timer"]; timer.given() {
		a.timer, _ = p.scalar(timer)
	}
	if state := fields["state"]; state.given() {
		a.state = canonicalJSON(p.appendJSON(nil, state.value))
	}
	if state := fields["new_state"]; state.given() {
		a.newState = p.appendJSON(nil, state.value)
	}
	if timers := fields["timers"]; timers.given() {
		for _, e := range p.entries(timers.value, timers.name) {
			a.timers = append(a.timers, p.parseTimer(e))
		}
	}
}

// parseTimer reads the time after which a timer fires, or null, which cancels it.
func (p *parser) parseTimer(e entry) invoke.Timer {
	if isNull(resolve(e.value)) {
		return invoke.Timer{Name: e.name, Cancel: true}
	}
	text, _ := p.scalar(e)
	after, err := duration.Parse(text)
	if err != nil {
		p.fault(e.value.Line, "a timer has a duration such as 90s, or null to cancel it")
	}
	return invoke.Timer{Name: e.name, At: after.Milliseconds()}
}

// requireCalls reports each stand-in for a function that the pipeline never calls.
func (p *parser) requireCalls(functions entry) {
	if !functions.given() {
		return
	}

	var called []string
	for _, o := range p.pipeline.spec.Operators {
		name := cmp.Or(o.Arg("apply").Get("function").Text, o.Arg("table_function").Get("name").Text,
			o.Arg("process").Text)
		if name != "" && !slices.Contains(called, name) {
			called = append(called, name)
		}
	}
	for _, e := range p.entries(functions.value, functions.name) {
		if !slices.Contains(called, e.name) {
			p.unknown(e, "a function that the pipeline calls", called)
		}
	}
}

// call implements invoke.Func with the first answer that applies. The value of the event is a JSON
// object of the arguments. A call without an answer stops the job, so that on_error cannot hide it.
func (s standIn) call(e *invoke.Event, effects *invoke.Effects) error {
	given := map[string]string{}
	if object := jsonNode(e.Value); object != nil {
		for pair := range slices.Chunk(object.Content, 2) {
			given[pair[0].Value] = canonical(pair[1])
		}
	}

	state := "null"
	if e.State != nil {
		state = canonicalJSON(e.State)
	}

	for _, a := range s.answers {
		if a.timer == e.Timer && (a.state == "" || a.state == state) && a.appliesTo(given) {
			effects.Results, effects.State = append(effects.Results, a.results...), a.newState
			for _, t := range a.timers {
				t.At += e.Now
				effects.Timers = append(effects.Timers, t)
			}
			return a.err
		}
	}
	return recordstep.Stop(fmt.Errorf("functions.%s in the test file has no answer for %s; add one",
		s.name, describeCall(e)))
}

// describeCall returns the parts of an event by which an answer is chosen.
func describeCall(e *invoke.Event) string {
	text := "the args " + clip.Middle(string(e.Value), 300)
	if e.Timer != "" {
		text = "the timer " + e.Timer
	}
	if e.State != nil {
		text += " with the state " + clip.Middle(string(e.State), 300)
	}
	return text
}

func (a cannedAnswer) appliesTo(given map[string]string) bool {
	for name, value := range a.args {
		if given[name] != value {
			return false
		}
	}
	return true
}
