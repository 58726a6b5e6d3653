package pipelinetest

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
)

// A test can check the rows of a CREATE VIEW in a SQL script. For that, the job must write all
// columns of the view to a topic, which can change its plan. Each view therefore has a pipeline and
// a run of its own, so that the expect steps still test the job as it is deployed.

// viewCheck lists the rows that a view must have.
type viewCheck struct {
	view string
	line int
	// after counts the actions that precede the check.
	after int
	rows  [][]byte
}

// maxRowsShown limits the missing rows, and the unexpected ones, in a message.
const maxRowsShown = 20

// actions returns the steps other than expect.
func (t *test) actions() []step {
	return slices.DeleteFunc(slices.Clone(t.steps), func(s step) bool { return s.kind == expectStep })
}

// parseViews reads the YAML key "views". Its checks apply after the steps that were parsed so far.
func (p *parser) parseViews(views entry) {
	t, known := p.test, p.pipeline.views
	entries := p.entries(views.value, views.name)
	if known == nil || len(entries) == 0 {
		p.fault(views.key.Line, "views needs the name of a CREATE VIEW in a SQL script, with a list of its rows")
		return
	}

	for _, e := range entries {
		if !slices.Contains(known, e.name) {
			p.unknown(e, "a view of the script", known)
		}
		rows := slices.Collect(bytes.Lines(p.parseRows(e)))
		t.views = append(t.views, viewCheck{view: e.name, line: e.key.Line, after: len(t.actions()), rows: rows})
	}
}

// loadViews fills f.byView.
func (f *File) loadViews(load loader) error {
	f.byView = map[string]*File{}
	for _, t := range f.tests {
		for _, c := range t.views {
			if f.byView[c.view] != nil {
				continue
			}

			other, err := parse(f.path, f.data, func(s setup) (*pipeline, error) {
				s.view = c.view
				return load(s)
			})
			// Keep the File even after an error, so that f.Close closes it.
			if other != nil {
				f.byView[c.view] = other
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// checkViews returns a message for each view whose rows differ from those that t lists. For each
// check it runs the same test from the view's entry in f.byView. If crash is true and a check
// passes, it runs that check again with simulated crashes.
func (f *File) checkViews(ctx context.Context, t *test, crash bool) (failures []string, err error) {
	for _, c := range t.views {
		other := f.byView[c.view]
		tr, err := other.trialFor(ctx, other.tests[slices.Index(f.tests, t)], c)
		if err != nil {
			return nil, err
		}

		failure, err := tr.checkView(ctx, c, plain)
		if crash && failure == "" && err == nil {
			failure, err = tr.checkView(ctx, c, crashing)
		}
		if err != nil {
			return nil, err
		}
		if failure != "" {
			failures = append(failures, failure)
		}
	}
	return failures, nil
}

// trialFor returns the steps of t up to c, with one expect step at their end.
func (f *File) trialFor(ctx context.Context, t *test, c viewCheck) (*trial, error) {
	timeline, err := newTimeline(ctx, f.pipeline, t)
	part := *t
	part.steps = append(t.actions()[:c.after], step{kind: expectStep})
	return &trial{test: &part, path: f.path, pipeline: f.pipeline, timeline: timeline}, err
}

// checkView runs a result of trialFor, and compares the rows of the view with those of c, in any
// order. The pipeline of a view writes its changes to lower.ResultTopic. failure is "" if the rows
// match.
func (t *trial) checkView(ctx context.Context, c viewCheck, m mode) (failure string, err error) {
	out, err := t.execute(ctx, m)
	if err != nil {
		return "", err
	}
	if out.failure != nil {
		//nolint:nilerr // the error of the job is a failure of the test
		return located(t.path, out.failedLine, "the view %s cannot be computed: %v", c.view, out.failure), nil
	}

	changes := out.received[len(t.steps)-1][t.pipeline.output(topicPrefix+lower.ResultTopic)]
	got := currentRows(changes, t.pipeline.graph.SinkOf(lower.ResultTopic).Inputs[0].Shape.Table)
	lines := slices.Concat(surplus("- ", c.rows, got), surplus("+ ", got, c.rows))
	if lines == nil {
		return "", nil
	}

	when := ""
	if m == crashing {
		when = " after crashes"
	}
	heading := located(t.path, c.line, "the view %s has other rows%s (- missing, + unexpected)", c.view, when)
	return heading + "\n  " + strings.Join(lines, "\n  "), nil
}

// currentRows returns all rows of a stream, or those of a table that remain after its changes.
func currentRows(changes []record.Record, isTable bool) (rows [][]byte) {
	byKey := map[string][]byte{}
	for _, r := range changes {
		switch {
		case r.Value == nil:
			delete(byKey, string(r.Key))
		case isTable:
			byKey[string(r.Key)] = r.Value
		default:
			rows = append(rows, r.Value)
		}
	}
	return append(rows, slices.SortedFunc(maps.Values(byKey), bytes.Compare)...)
}

// surplus returns a line, beginning with mark, for each element of rows that is missing from
// others. Duplicates count: a row that is twice in rows and once in others gets one line.
func surplus(mark string, rows, others [][]byte) (lines []string) {
	partners := map[string]int{}
	for _, row := range others {
		partners[keyID(row)]++
	}

	for _, row := range rows {
		switch id := keyID(row); {
		case partners[id] > 0:
			partners[id]--
		case len(lines) == maxRowsShown:
			return append(lines, mark+"and more")
		default:
			lines = append(lines, mark+clipped(string(bytes.TrimSpace(row))))
		}
	}
	return lines
}
