package match

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

const partialTable, parkedTable = "partial", "parked"

// State describes the stored state. The table "partial" has an entry for each key with runs, and
// "parked" has one for each parked run, by key and number.
type State struct {
	// Resorter converts the sort keys of the queued records, if an edit changes how they are sorted.
	top.Resorter

	// Form is the version of the stored bytes. Pattern and Skip have the text of those options, and
	// Relaxed is true for contiguity: relaxed.
	Form    int    `json:"form"`
	Pattern string `json:"pattern"`
	Skip    string `json:"skip"`
	Relaxed bool   `json:"relaxed,omitempty"`
	// Arrival is true with order: arrival.
	Arrival bool `json:"arrival,omitempty"`
	// Within is in milliseconds.
	Within int64 `json:"within"`
	// Conditions has the text for each variable, in the order of the pattern.
	Conditions []string `json:"conditions"`
	Cells      []Cell   `json:"cells,omitempty"`
	// Input describes the records that wait for the watermark.
	Input keyed.Values `json:"input"`
}

func (p *plan) describe(pattern rowpattern.Pattern, section verb.Arg, input keyed.Values) *State {
	s := &State{
		Form: 1, Pattern: pattern.String(), Skip: strings.TrimSpace(p.skip.strategy + " " + p.skip.variable),
		Relaxed: p.relaxed, Arrival: p.arrival, Within: p.within, Input: input,
	}
	for _, name := range p.variables {
		s.Conditions = append(s.Conditions, implied.Described(section.Get("define").Get(name).Text))
	}
	for _, r := range p.cells {
		s.Cells = append(s.Cells, r.Cell)
	}
	return s
}

// steps parses s.Pattern. It returns nil if the pattern is invalid. No stored run then has a valid
// step, so decoding reports it as corrupt.
func (s *State) steps() rowpattern.Pattern {
	pattern, _ := rowpattern.Parse(rowpattern.Tokens(s.Pattern))
	return pattern
}

// Waiting tells whether records wait for the watermark. The comparison of two pipelines uses it to
// warn of edits that could lose or repeat such records.
func (s *State) Waiting() ordering.Waiting { return ordering.Always.If(!s.Arrival) }

// Closes reports whether a record from before the watermark would give wrong results. If so, the
// planner makes the operator always wait for the watermark (dag.OperatorNode.Closes). A restore also
// refuses its state after an edit that could deliver such a record (inspect.ClosesTime).
func (s *State) Closes() bool { return !s.Arrival }

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	return []verb.TableSpec{
		keyed.QueueTable(keyed.Input{Values: s.Input}), {Name: partialTable, Render: s.render},
		{Name: parkedTable, Keys: verb.CompositeKeys, Hidden: true},
	}
}

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. Only the queue has input rows. They are plain rows and not
// changes of a table, which the argument false tells Records.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).Migration(nil)
}

// shownRun is a run in the output of "weir state".
type shownRun struct {
	Start    string                     `json:"start"`
	Variable string                     `json:"variable,omitempty"`
	Complete bool                       `json:"complete,omitempty"`
	Values   map[string]json.RawMessage `json:"values"`
}

// render shows the runs of one key for "weir state". Parked runs are not listed, but only counted
// in the field earlier_matches.
func (s *State) render(stored verb.Entry, _ verb.GroupValues) (_ verb.Rendered, err error) {
	var e entry
	steps := s.steps()
	if err := e.decode(stored.Value, len(steps), len(s.Cells)); err != nil {
		return verb.Rendered{}, err
	}
	runs := make([]shownRun, len(e.runs))
	for i, r := range e.runs {
		runs[i] = shownRun{
			Start: eventtime.Format(r.start), Complete: r.step == complete, Values: map[string]json.RawMessage{},
		}
		if r.step != complete {
			runs[i].Variable = steps[r.step].Variable
		}
		for j, c := range s.Cells {
			if runs[i].Values[c.Name], err = c.render(r.cells[j]); err != nil {
				return verb.Rendered{}, err
			}
		}
	}
	shown := map[string]any{"matches": runs}
	if n := e.parked.count(); n > 0 {
		shown["earlier_matches"] = n
	}
	text, err := json.Marshal(shown)
	return verb.Rendered{JSON: text}, err
}

// render returns the value of a cell as JSON. A value that is out of range is {"error": "…"}. A cell
// that an edit has added after the run started (unknown) has no value, and is shown as null.
func (c Cell) render(cell []byte) (text []byte, err error) {
	codec, err := newCellCodec(c)
	if err != nil || string(cell) == unknown {
		return nil, err
	}
	v, err := codec.value(cell)
	if err == nil {
		text, err = v.AppendJSON(nil)
	}
	if err != nil && !errors.Is(err, errCorrupt) {
		return json.Marshal(map[string]string{"error": err.Error()})
	}
	return text, err
}
