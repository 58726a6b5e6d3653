package pipelinetest

import (
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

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
	args    map[string]string
	results []invoke.Result
	err     error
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

// parseAnswer reads one answer. Besides the optional "args", it has exactly one of these keys:
// "returns" for a single result, "rows" for any number of results, or "rejects" for an error message.
func (p *parser) parseAnswer(n *yaml.Node) (a cannedAnswer) {
	fields := p.fields(n, "an answer", "args", "returns", "rows", "rejects")
	if args := fields["args"]; args.given() {
		a.args = map[string]string{}
		for _, e := range p.entries(args.value, args.name) {
			a.args[e.name] = canonicalJSON(p.appendJSON(nil, e.value))
		}
	}
	delete(fields, "args")

	switch {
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

// requireCalls reports each stand-in for a function that the pipeline never calls.
func (p *parser) requireCalls(functions entry) {
	if !functions.given() {
		return
	}

	var called []string
	for _, o := range p.pipeline.spec.Operators {
		name := o.Arg("apply").Get("function").Text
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

	for _, a := range s.answers {
		if a.appliesTo(given) {
			effects.Results = a.results
			return a.err
		}
	}
	return recordstep.Stop(fmt.Errorf("functions.%s in the test file has no answer for the args %s; add one",
		s.name, clip.Middle(string(e.Value), 300)))
}

func (a cannedAnswer) appliesTo(given map[string]string) bool {
	for name, value := range a.args {
		if given[name] != value {
			return false
		}
	}
	return true
}
