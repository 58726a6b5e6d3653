package pipelinetest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/topology"
)

// File is a parsed test file with its pipeline.
type File struct {
	path string
	// data is the content on disk, and lines is that content as UTF-8.
	data     []byte
	lines    []string
	pipeline *pipeline
	tests    []*test
	// byView has an entry for each SQL view that a test checks. The entry is this test file parsed
	// again, with a pipeline that also writes the view's rows to a topic; see views.go.
	byView map[string]*File
	// changed has the earlier values of the environment variables that the test file has set. Close
	// restores them.
	changed environment
}

// test is one item of the list under the YAML key "tests".
type test struct {
	name string
	line int
	// start is the first time of the clock, in milliseconds since the epoch. It is nil unless the
	// file sets it.
	start *int64
	// manual is true if the clock does not follow the times of the records.
	manual     bool
	partitions topology.Partitions
	// steps ends with the end of the input and an expect step, which may both be implied. A test
	// that lists only views has no expect step.
	steps []step
	views []viewCheck
	// fails is a part of the error with which the job must fail, or empty.
	fails     string
	failsLine int
}

type stepKind uint8

const (
	sendStep stepKind = iota
	advanceStep
	expectStep
	endStep
	// viewsStep is only a result of parseStep. Its checks go to test.views, and not to test.steps.
	viewsStep
)

// step is one step of a test. Its kind tells which of inputs, advance and expect applies.
type step struct {
	kind    stepKind
	line    int
	inputs  []input
	advance time.Duration
	expect  []expectation
	// place tells where an expect step is written.
	place place
}

// expectation lists the records that one topic must receive.
type expectation struct {
	entry   entry
	output  *output
	records []expected
}

// maxWait bounds the sum of a test's advance steps.
const maxWait = 36500 * 24 * time.Hour

// Load reads a test file and its pipeline. Errors in either are a *config.InvalidError. The caller
// must close the file before it loads another, because a test file can set environment variables,
// which the whole process shares.
func Load(ctx context.Context, path string, verbs *topology.Registry) (*File, error) {
	data, err := textfile.Read(path, maxFile)
	if err != nil {
		d := document{path: path}
		d.fault(0, "the file cannot be read: %v", cmp.Or(errors.Unwrap(err), err))
		return nil, d.err()
	}
	changed := environment{}
	load := func(s setup) (*pipeline, error) {
		if err := changed.set(s.variables); err != nil {
			return nil, err
		}
		return loadPipeline(ctx, s, verbs)
	}
	f, err := parse(path, data, load)
	if f == nil {
		changed.restore()
		return nil, err
	}

	f.changed = changed
	if err == nil {
		err = f.loadViews(load)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close stops the embedded schema registries, if there are any, and restores the environment.
func (f *File) Close() {
	for _, other := range f.byView {
		other.Close()
	}
	f.pipeline.schemas.Close()
	f.changed.restore()
}

// setup is what a test file says about loading its pipeline. standIns replace functions of a SQL
// script by fixed answers, and variables are environment variables.
type setup struct {
	file      string
	schemas   schemaFiles
	standIns  []standIn
	variables map[string]string
	// view names a view of the script whose rows also go to a topic. It may be empty.
	view string
}

type loader func(setup) (*pipeline, error)

// parser turns a document into tests.
type parser struct {
	document
	pipeline *pipeline
	setup    setup
	// test is being parsed. records, waited and ended describe its steps so far.
	test    *test
	records int
	waited  time.Duration
	ended   bool
}

// parse reads a test file and loads its pipeline. If it finds a fault after the pipeline is loaded,
// it returns the File together with the error, so that the caller can close the File.
func parse(path string, data []byte, load loader) (*File, error) {
	p := &parser{document: document{path: path}}
	f := &File{path: path, data: data, lines: p.lines(data)}
	if textfile.IsSQL(path) {
		p.fault(1, "this is a SQL script, expected a test file; write NAME_test.yaml with the keys pipeline and tests")
	}
	if err := p.err(); err != nil {
		return nil, err
	}
	root := p.decode(f.lines)
	if root == nil {
		return nil, p.err()
	}
	top := p.fields(root, "a test file", "pipeline", "variables", "schemas", "files", "functions", "lookups", "tests")
	if !top["tests"].given() || len(p.items(top["tests"])) == 0 {
		p.fault(root.Line, "the file has no tests, expected the key tests with a list")
	}
	files, lines := p.parseSchemas(top["schemas"])
	p.parseStandIns(top["functions"])
	p.setup.variables = p.parseVariables(top["variables"])
	if err := p.err(); err != nil {
		return nil, err
	}
	if err := p.loadPipeline(top["pipeline"], files, lines, load); err != nil {
		return nil, err
	}
	f.pipeline = p.pipeline
	p.parseFiles(top["files"])
	p.parseLookups(top["lookups"], root.Line)
	p.requireCalls(top["functions"])
	names := map[string]int{}
	for _, n := range p.items(top["tests"]) {
		t := p.parseTest(n)
		if line, taken := names[t.name]; taken && t.name != "" {
			p.fault(t.line, "the test in line %d has the same name, %s", line, quote(t.name))
		}
		f.tests, names[t.name] = append(f.tests, t), t.line
	}
	return f, p.err()
}

// parseTest reads one test. It has either a list of steps, or the short form with inputs and
// expect, which stands for the steps send, end and expect.
func (p *parser) parseTest(n *yaml.Node) *test {
	t := &test{line: n.Line, partitions: topology.Partitions{}}
	p.test, p.records, p.waited, p.ended = t, 0, 0, false
	faults := len(p.faults)
	fields := p.fields(n, "a test", "name", "start", "clock", "partitions", "inputs", "expect", "views", "steps", "fails")
	// An unknown key is probably a misspelled one, so a missing key is not reported in addition.
	misspelled := len(p.faults) > faults
	t.name, _ = p.scalar(fields["name"])
	if t.name == "" && !misspelled {
		p.fault(n.Line, "the test has no name")
	}
	p.parseSettings(fields)
	switch inputs, expect, steps := fields["inputs"], fields["expect"], fields["steps"]; {
	case steps.given() && (inputs.given() || expect.given()):
		p.fault(steps.key.Line, "a test has either steps, or inputs and expect")
	case steps.given():
		p.parseSteps(n, steps)
	case inputs.given():
		last := step{kind: expectStep, line: n.Line, place: placeAfter(n, inputs)}
		t.steps = []step{p.parseSend(inputs), {kind: endStep, line: n.Line}}
		if expect.given() {
			last = p.parseExpect(n, expect)
		}
		t.steps = append(t.steps, last)
	case !misspelled:
		p.fault(n.Line, "the test has neither inputs nor steps")
	}
	if views := fields["views"]; views.given() {
		p.parseViews(views)
	}
	// A test that lists views and has no expect of its own does not check what the sinks write.
	isWritten := func(s step) bool { return s.kind == expectStep && !s.place.implied }
	if t.views != nil && !slices.ContainsFunc(t.steps, isWritten) {
		t.steps = t.actions()
	}
	if p.records > maxRecords {
		p.fault(n.Line, "the test sends %d records, and the limit is %d", p.records, maxRecords)
	}
	return t
}

// parseSettings reads the keys start, clock, fails and partitions of the current test.
func (p *parser) parseSettings(fields map[string]entry) {
	t := p.test
	if start := p.parseTime(fields["start"]); start != nil && (start.relative || start.ms < 0) {
		p.fault(fields["start"].key.Line, "start must be a time from 1970 on, such as 2026-01-31T08:00:00Z")
	} else if start != nil {
		t.start = &start.ms
	}
	clock, ok := p.scalar(fields["clock"])
	t.manual = clock == "manual"
	if ok && !t.manual && clock != "auto" {
		p.unknown(entry{name: clock, key: fields["clock"].key}, "a kind of clock", []string{"auto", "manual"})
	}
	if t.fails, ok = p.scalar(fields["fails"]); ok {
		t.failsLine = fields["fails"].key.Line
		if t.fails == "" {
			p.fault(t.failsLine, "fails is empty, expected a part of the job's error message")
		}
	}
	if e := fields["partitions"]; e.given() {
		for _, count := range p.entries(e.value, "partitions") {
			t.partitions[p.topic(count)] = int(p.integer(count, 1, maxPartitions, ""))
		}
	}
}

// topic returns the topic of the source, or else of the output, that the key of e names.
func (p *parser) topic(e entry) string {
	var names []string
	for _, s := range p.pipeline.graph.Sources {
		if s.Name == subscription.SourceOf(e.name) {
			if source := p.source(e); source != nil {
				return source.Topic
			}
			return ""
		}
		names = append(names, s.Name)
	}
	if o := p.output(e.name); o != nil {
		return o.topic
	}
	p.unknown(e, "a source or a sink of the pipeline", append(names, p.pipeline.outputNames()...))
	return ""
}

// parseSteps reads the list of steps of the test parent. It adds the end of the input if the list
// has none. It always adds an implied expect step, so that records after the last written one fail
// the test.
func (p *parser) parseSteps(parent *yaml.Node, steps entry) {
	t, items := p.test, p.items(steps)
	last := step{kind: expectStep, line: steps.key.Line, place: placeAfter(parent, steps)}
	for _, n := range items {
		s := p.parseStep(n)
		if s.kind == viewsStep {
			continue
		}
		if p.ended && s.kind != expectStep {
			p.fault(n.Line, "only expect steps can follow the end of the input")
		}
		// File.Update rewrites expect steps to match the output. It must not rewrite a step that
		// comes from a YAML alias, because another place in the file uses the same lines.
		s.place.editable = s.place.editable && parent.Alias == nil && steps.value.Alias == nil
		t.steps, p.ended, last.line = append(t.steps, s), p.ended || s.kind == endStep, n.Line
	}
	if len(items) == 0 {
		p.fault(steps.key.Line, "the test has no steps")
	}
	// If File.Update writes the implied step into the file, it appends an item to the list, after
	// an end step if there was none. It cannot append to a list in flow style, or to an alias.
	last.place.isStep, last.place.needsEnd = true, !p.ended
	last.place.editable = last.place.editable && isBlock(steps.value)
	if !p.ended {
		t.steps = append(t.steps, step{kind: endStep, line: last.line})
	}
	t.steps = append(t.steps, last)
}

// parseStep reads one item of the list of steps. For an item that is no known step, it records a
// fault and returns an empty expect step, which is allowed anywhere and so causes no further fault.
func (p *parser) parseStep(n *yaml.Node) step {
	kinds := []string{"send", "advance", "expect", "views", "end"}
	invalid := step{kind: expectStep}
	if word := resolve(n); word.Kind == yaml.ScalarNode && word.Value == "end" {
		return step{kind: endStep, line: n.Line}
	} else if word.Kind != yaml.MappingNode || len(p.entries(n, "a step")) != 1 {
		p.fault(n.Line, "a step is the word end, or has exactly one of the keys send, advance, expect and views")
		return invalid
	}
	switch e := p.entries(n, "a step")[0]; e.name {
	case "send":
		return p.parseSend(e)
	case "advance":
		return p.parseAdvance(e)
	case "expect":
		return p.parseExpect(n, e)
	case "views":
		p.parseViews(e)
		return step{kind: viewsStep}
	case "end":
		if !isNull(e.value) && resolve(e.value).Value != "true" {
			p.fault(n.Line, `end takes no value; write "- end"`)
		}
		return step{kind: endStep, line: n.Line}
	default:
		p.unknown(e, "a step", kinds)
		return invalid
	}
}

// parseAdvance reads a step that moves the clock. All such steps of a test together are limited to
// maxWait.
func (p *parser) parseAdvance(e entry) step {
	text, ok := p.scalar(e)
	d, err := duration.Parse(text)
	switch {
	case !ok:
	case err != nil || d < 0 || d%time.Millisecond != 0:
		p.fault(e.key.Line,
			"advance: %s is not a duration of whole milliseconds, expected one such as 500ms, 10s or 7d", quote(text))
	case d > maxWait-p.waited:
		p.fault(e.key.Line, "the test advances the clock by more than 100 years")
	default:
		p.waited += d
	}
	return step{kind: advanceStep, line: e.key.Line, advance: d}
}

// source returns the source that the key of e names, or nil after an error. The key of a source with
// a pattern is SOURCE/TOPIC, and the result then has that topic.
func (p *parser) source(e entry) *topology.SourceNode {
	name, topic := subscription.Split(e.name)
	var names []string
	for _, s := range p.pipeline.graph.Sources {
		switch {
		case s.Name == name && s.File != nil:
			p.fault(e.key.Line, "source %s reads a file; to test with other rows, put files: {%[1]s: PATH} at the top", name)
			return nil
		case s.Name == e.name && s.TopicPattern == "":
			return &s
		case s.Name == name && s.Reads(topic):
			// In a test, a pattern can match only the topics that test.partitions lists, so add
			// this topic to it.
			s.Topic, p.test.partitions[topic] = topic, max(p.test.partitions[topic], 1)
			return &s
		case s.Name == name && s.TopicPattern != "":
			p.fault(e.key.Line, "source %s has a topic pattern, expected %[1]s/TOPIC with a topic that matches %s",
				name, s.TopicPattern)
			return nil
		}
		names = append(names, s.Name)
	}
	p.unknown(e, "a source of the pipeline", names)
	return nil
}

func (p *parser) parseSend(e entry) step {
	s := step{kind: sendStep, line: e.key.Line}
	for _, list := range p.mergedEntries(e.value, e.name) {
		if source := p.source(list); source != nil {
			for _, n := range p.items(list) {
				s.inputs = append(s.inputs, p.parseInput(n, source))
			}
		}
	}
	p.records += len(s.inputs)
	return s
}

// parseExpect reads the records that each output must receive. e is the key expect in the mapping
// parent.
func (p *parser) parseExpect(parent *yaml.Node, e entry) step {
	s := step{kind: expectStep, line: e.key.Line, place: place{entry: e, editable: owns(parent, e)}}
	for _, list := range p.entries(e.value, "expect") {
		x := expectation{entry: list, output: p.output(list.name)}
		if x.output == nil && slices.Contains(p.pipeline.views, list.name) {
			p.fault(list.key.Line, "%s is a view; list its rows beside expect, as in views: {%[1]s: [{id: 1}]}", list.name)
			continue
		}
		if x.output == nil {
			p.unknown(list, "a sink, dead-letter topic or late topic of the pipeline", p.pipeline.outputNames())
			continue
		}
		if i := slices.IndexFunc(s.expect, func(o expectation) bool { return o.output == x.output }); i >= 0 {
			p.fault(list.key.Line, "%s and %s are both the topic %s; list its records once",
				s.expect[i].entry.name, list.name, x.output.topic)
		}
		for _, n := range p.items(list) {
			x.records = append(x.records, p.parseExpected(n, x.output))
		}
		s.expect = append(s.expect, x)
	}
	return s
}

// expectation returns what the step lists for an output. It is empty if the step omits the output.
func (s *step) expectation(o *output) expectation {
	if i := slices.IndexFunc(s.expect, func(x expectation) bool { return x.output == o }); i >= 0 {
		return s.expect[i]
	}
	return expectation{output: o}
}
