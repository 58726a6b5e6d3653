package windowed

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// State describes the state of a windowed aggregate. The cell of a pane is an accumulator of Fields.
// Each count_distinct field has further tables; see distinct.
type State struct {
	// Form is the version of the stored bytes. It depends on the window; see window.Options.Form.
	Form   int               `json:"form"`
	Window window.Options    `json:"window"`
	Fields accumulate.Fields `json:"fields"`
	// Input describes the records that the operator buffers in order to sort them. It is zero if the
	// operator does not sort; see window.Options.Ordered.
	Input keyed.Values `json:"input,omitzero"`
}

// Waiting returns ordering.Always, because the results of open windows wait for the watermark. The
// comparison of two pipelines uses it to warn of edits that could lose or repeat waiting results.
func (*State) Waiting() ordering.Waiting { return ordering.Always }

// Sorting implements ordering.Sorter. inStep is false because a result need not have the due time of
// an input record, so the planner must not take the results for sorted.
func (s *State) Sorting() (sorts, inStep bool) { return s.Window.Ordered(), false }

// Tables implements verb.State. The tables of distinct values are Unchecked, which saves hashing the
// key of each write. In return, the code that uses them must wrap their errors with step.Fatal.
func (s *State) Tables() []verb.TableSpec {
	tables := s.Window.Tables(s.Input, func(dst, cell []byte) ([]byte, error) {
		a, err := accumulate.New(s.Fields)
		if err != nil {
			return nil, err
		}
		return a.AppendJSON(dst, cell)
	})
	for _, f := range s.Fields {
		if !f.Distinct() {
			continue
		}
		tables = append(tables, verb.TableSpec{
			Name: distinctPrefix + f.Name, Keys: verb.CompositeKeys, Hidden: true, Unchecked: true,
		})
		if s.Window.Merges() {
			tables = append(tables, verb.TableSpec{
				Name: unionPrefix + f.Name, Keys: verb.CompositeKeys, Hidden: true, Unchecked: true,
			})
		}
	}
	return tables
}

// Closes reports that windows close with the watermark, so a record from before the watermark would
// give wrong results. dag.OperatorNode.Closes and inspect.ClosesTime test for this method.
func (*State) Closes() bool { return true }

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. It converts the buffered input records to the new columns. Each
// holds a single row and not a change of a table, hence Records(false). The other tables hold no
// input records, so Migration needs no function for them.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).Migration(nil)
}

// Compare implements verb.Comparer. Its refusal does not name the options of the window that have
// changed, because package verbstate adds them to the message.
func (s *State) Compare(stored verb.State) verb.Comparison {
	c, _ := s.CompareTypes(stored, true)
	return c
}

// CompareTypes is Compare, and also reports whether the migration can fail. A field may get a new
// type that not all stored values fit. If mayCheck is true, the migration checks each value of such
// a field. If it is false, the field is incompatible. The result checks reports whether there is
// such a field.
func (s *State) CompareTypes(stored verb.State, mayCheck bool) (c verb.Comparison, checks bool) {
	was, ok := stored.(*State)
	switch {
	// Form depends on the window, so another Form is an unknown format only if the windows are
	// equal.
	case !ok, was.Form != s.Form && was.Window == s.Window:
		return verb.Comparison{Refusal: verb.UnknownFormat}, false
	case was.Window.Spec != s.Window.Spec:
		return verb.Comparison{Refusal: "its open windows do not fit the new definition"}, false
	case was.Window.Provisional != s.Window.Provisional:
		return verb.Comparison{Refusal: fmt.Sprintf("emit was %s and is now %s", was.emit(), s.emit())}, false
	}
	sources, changes := compareFields(was.Fields, s.Fields, mayCheck)
	c.Fields = changes
	// The accumulators must be rewritten if a field is added, removed, moved, renamed or of another
	// type.
	moved := len(was.Fields) != len(sources)
	for i, source := range sources {
		checks = checks || source >= 0 && fit(was.Fields[source], s.Fields[i]) == aggregate.Checked
		moved = moved || source != i || was.Fields[i].Name != s.Fields[i].Name || was.Fields[i].Type != s.Fields[i].Type
	}
	if moved {
		c.Migrate = func(_, _ time.Time) verb.Migration { return s.migration(was, sources) }
	}
	return c, checks
}

func (s *State) emit() string {
	if s.Window.Provisional {
		return everyUpdate
	}
	return onClose
}

// compareFields matches the stored fields (before) with the new ones (now). sources has, for each
// new field, the index of the stored field that it continues, or -1.
func compareFields(before, now accumulate.Fields, mayCheck bool) (sources []int, changes []verb.FieldChange) {
	fate := func(was, is accumulate.Field) verb.Fate {
		switch fits := fit(was, is); {
		case fits == aggregate.Always:
			return verb.Kept
		case fits == aggregate.Checked && mayCheck:
			return verb.Migrated
		}
		return verb.Incompatible
	}
	return accumulate.Edit{Where: "in the open windows", Fate: fate}.Compare(before, now)
}

// fit tells whether the values of a stored field (was) fit the type of the new field (is). The
// rules are those of an aggregate without a window.
func fit(was, is accumulate.Field) aggregate.Fit {
	return aggregate.Field(was).Fits(aggregate.Field(is))
}

// migration rewrites the accumulators, and drops the values of the fields that do not continue.
func (s *State) migration(was *State, sources []int) verb.Migration {
	from, fromErr := accumulate.New(was.Fields)
	to, toErr := accumulate.New(s.Fields)
	project := func(dst, cell []byte) ([]byte, error) { return to.Project(dst, from, cell, sources) }
	renamed := map[string][]string{}
	for i, source := range sources {
		if source < 0 {
			continue
		}
		for _, prefix := range []string{distinctPrefix, unionPrefix} {
			stored := prefix + was.Fields[source].Name
			renamed[stored] = append(renamed[stored], prefix+s.Fields[i].Name)
		}
	}
	return verb.Migration{Renamed: renamed, Value: func(e verb.Entry) ([]byte, bool, error) {
		if err := cmp.Or(fromErr, toErr); err != nil {
			return nil, false, err
		}
		if strings.HasPrefix(e.Table, distinctPrefix) || strings.HasPrefix(e.Table, unionPrefix) {
			return e.Value, renamed[e.Table] != nil, nil
		}
		value, err := window.RewriteCells(e, project)
		return value, err == nil, err
	}}
}

// Requote replaces the text of each expression in s. Package match uses it to give equal expressions
// one spelling in the stored and the new State, so that a change of spelling is no change of state.
func (s *State) Requote(replace func(string) string) {
	s.Fields.Requote(replace)
}
