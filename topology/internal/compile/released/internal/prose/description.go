package prose

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
)

// A description has the verb, its arguments, and then remarks on timing, as in
//
//	aggregate n: count(), kept for 1h, on arrival
//
// This file separates the remarks from the computation, because they change no field of a result.
// fields.go splits the computation into columns.

// orderOption matches the option order at the end of the description of an operator with state.
var orderOption = regexp.MustCompile(`([;,] order: (arrival|event_time)|, on arrival)$`)

// onArrival reports whether o has order: arrival. o may be an operator with state, or an order
// stage: the step that otherwise sorts records by event time.
func onArrival(o *blueprint.OperatorBlueprint) bool {
	return o.Does == "pass records on as they arrive" || strings.HasSuffix(orderOption.FindString(o.Does), "arrival")
}

// isImmediate reports whether a step with event time keeps no record and no result waiting.
func isImmediate(o *blueprint.OperatorBlueprint) bool {
	return strings.HasSuffix(o.Does, ", on arrival")
}

// timingOptions matches the options at the end of a description that only tell when a result is
// emitted or expires. sideTTLs matches join.ttl.
var (
	timingOptions = regexp.MustCompile(
		`([;,] ((order:|ttl:|final:|kept for|final after) [\w.]+|on arrival|then final|emitted at checkpoints))+$`)
	sideTTLs = regexp.MustCompile(`, ttl: \{[\w.]+, [\w.]+\}`)
)

// computationOf returns the description of o without what changes no field of a record: its
// order, its expiry, and the name of the right side of a join.
func computationOf(o *blueprint.OperatorBlueprint) string {
	if !o.HasState() {
		return o.Does
	}
	does := timingOptions.ReplaceAllString(withoutDeadline(o), "")
	// This argument marks a join, whose last input is its right side.
	if _, joins := o.StateArgs["the second input"]; joins && len(o.From) > 1 {
		does = strings.Replace(does, "with: "+o.From[len(o.From)-1], "with:", 1)
		does = sideTTLs.ReplaceAllString(does, ", ttl")
	}
	return does
}

// withoutDeadline returns the description of o with "final: true" in place of "final_at:
// EXPRESSION". That option gives the deadline: the time at which a row becomes final. timingOptions
// can match the replacement, but no regular expression can tell where EXPRESSION ends. So its exact
// text is taken from the description of the state.
func withoutDeadline(o *blueprint.OperatorBlueprint) string {
	// A running aggregate describes its state in State, and any other verb in the JSON of
	// StateSpec.
	var state expiry.DeadlineState
	if o.State != nil {
		state = o.State.DeadlineState
	} else if json.Unmarshal(o.StateSpec, &state) != nil {
		return o.Does
	}

	if !state.HasDeadline() {
		return o.Does
	}
	return strings.ReplaceAll(o.Does, state.DeadlineText(), "final: true")
}

// applies reports whether o has the verb apply.
func applies(o *blueprint.OperatorBlueprint) bool { return strings.HasPrefix(o.Does, "apply; ") }

// optionOf returns the value of one option in the description of o, or "". For "deduplicate within:
// 1h", the key within gives "1h".
func optionOf(o *blueprint.OperatorBlueprint, key string) string {
	_, arguments, _ := strings.Cut(computationOf(o), " ")
	for _, section := range splitOutside(arguments, "; ") {
		for _, entry := range splitOutside(section, ", ") {
			if value, found := strings.CutPrefix(entry, key+": "); found {
				return value
			}
		}
	}
	return ""
}
