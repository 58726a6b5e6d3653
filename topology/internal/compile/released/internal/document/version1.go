package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/released/internal/panes"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// Version 0 stored some newer facts in ways that older binaries could still parse. The event times
// of the sources, for example, were a fake operator:
//
//	version 0:  "operators": [{"name": "(event times 1)", "does": "{...}"}]
//	version 1:  "event_times": {...}
//
// A plan has a JSON description of each operator's state. The form of a state is the version of its
// layout. Version 0 noted form 2 in a separate member of the operator, and version 1 has it inside
// the description.

// disguised maps the name of each fake operator of version 0 to its member in version 1.
var disguised = map[string]string{
	"(event times 1)":        "event_times",
	"(incomplete windows 1)": "incomplete_windows",
	"(added fields)":         "added_fields",
}

// ToVersion1 converts a plan of version 0, which has no member plan_version.
func ToVersion1(plan Object) error {
	var stored, operators []Object
	if err := plan.get("operators", &stored); err != nil {
		return err
	}

	for _, o := range stored {
		var name, does string
		if err := errors.Join(o.get("name", &name), o.get("does", &does)); err != nil {
			return err
		}
		if member, ok := disguised[name]; ok {
			plan[member] = json.RawMessage(does)
			continue
		}

		if err := describeSecondForm(o); err != nil {
			return fmt.Errorf("operator %s: %w", name, err)
		}
		// Version 1 has no such member, because the entries themselves tell whether a sum is exact.
		delete(o, "exact_sums")
		operators = append(operators, o)
	}
	plan.Set("operators", operators)
	return nil
}

// describeSecondForm moves the form of an operator's state into the description of that state.
// Version 0 always described form 1, and added the member state_form if the entries were in form 2.
// The description is the member "state" for a running aggregate, which is one without a window, and
// "state_spec" for other operators.
//
// A running aggregate gets the form that it has stored, and aggregate.Layout.Compare converts it
// later. An interval join always gets form 2, because entries of form 1 are valid in form 2. A
// hopping window that merges several panes into each result (window.Options.Merges) always gets
// form 2 too. If its entries are in form 1, it also gets the state_form panes.Unpacked, so that the
// restore converts them.
func describeSecondForm(o Object) error {
	var kind string
	var form int
	if err := errors.Join(o.get("state_kind", &kind), o.get("state_form", &form)); err != nil {
		return err
	}
	// form is 0 if the member is absent, which stands for form 1.
	if form != 0 && form != 2 {
		return fmt.Errorf("unknown state form %d", form)
	}
	if o["state"] != nil && form == 2 {
		o["state"] = inSecondForm(o["state"])
		delete(o, "state_form")
	}
	// The rest concerns only interval joins and hopping windows. The verb top can have such a window.
	if !slices.Contains([]string{"join", "top", "aggregate/window"}, kind) {
		return nil
	}

	var spec struct {
		Kind   string
		Window window.Options
	}
	if err := o.get("state_spec", &spec); err != nil {
		return err
	}
	if spec.Kind != "interval" && !spec.Window.Merges() {
		return nil
	}

	o["state_spec"] = inSecondForm(o["state_spec"])
	delete(o, "state_form")
	if form == 0 && spec.Window.Merges() {
		o.Set("state_form", panes.Unpacked)
	}
	return nil
}

// inSecondForm changes the form in a description. It keeps the order of the members, because
// descriptions are compared as text.
func inSecondForm(description []byte) []byte {
	return bytes.Replace(description, []byte(`{"form":1,`), []byte(`{"form":2,`), 1)
}
