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
	// Input describes buffered records. It is zero unless the operator is ordered.
	Input keyed.Values `json:"input,omitzero"`
}

// Waiting tells whether results wait for the watermark, as those of open windows do.
func (*State) Waiting() ordering.Waiting { return ordering.Always }

// Sorting implements ordering.Sorter.
func (s *State) Sorting() (sorts, inStep bool) { return s.Window.Ordered(), false }

// Tables implements verb.State.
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

// Closes reports that windows close with the watermark.
func (*State) Closes() bool { return true }

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	reshaped := *s
	reshaped.Input = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	return inputs[0].Records(false).Migration(nil)
}

// Compare implements verb.Comparer. It does not say which options of window have changed, because
// the caller reports those.
func (s *State) Compare(stored verb.State) verb.Comparison {
	c, _ := s.CompareTypes(stored, true)
	return c
}

// CompareTypes tells whether the stored state fits s. checks is true if a field gets a type that
// some stored values may not fit, so that the migration must check each of them. If mayCheck is
// false, such a field is incompatible.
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

// Requote replaces the text of each expression in the description.
func (s *State) Requote(replace func(string) string) {
	s.Fields.Requote(replace)
}
