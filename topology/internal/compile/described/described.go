// Package described reads facts out of the texts in a blueprint.
//
// A blueprint has some facts only in descriptions such as "filter total > 0". It cannot gain fields
// for them, because released versions refuse unknown fields. This package is the one place that
// interprets those texts. It is frozen: it must keep reading what each release has written, so it
// spells out their words and does not ask the verbs. An unknown text gives the cautious result.
package described

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
)

// OnlySelects reports whether o passes or drops records without changing them.
func OnlySelects(o *blueprint.OperatorBlueprint) bool {
	name, _, _ := strings.Cut(o.Does, " ")
	return name == "filter" || name == "route" || name == "deduplicate"
}

// Expands reports whether o has a result for each element of a list.
func Expands(o *blueprint.OperatorBlueprint) bool { return strings.HasPrefix(o.Does, "flat_map ") }

// Aggregates reports whether the results of o are aggregates, which contain no input records.
func Aggregates(o *blueprint.OperatorBlueprint) bool {
	name, _, _ := strings.Cut(o.StateKind, "/")
	return o.State != nil || name == "aggregate"
}

// orderOption matches the option order at the end of the description of an operator with state.
var orderOption = regexp.MustCompile(`([;,] order: (arrival|event_time)|, on arrival)$`)

// OnArrival reports whether an operator with state, or its order stage, has order: arrival.
func OnArrival(o *blueprint.OperatorBlueprint) bool {
	return o.Does == "pass records on as they arrive" || strings.HasSuffix(orderOption.FindString(o.Does), "arrival")
}

// Immediate reports whether a step with event time keeps no record and no result waiting.
func Immediate(o *blueprint.OperatorBlueprint) bool { return strings.HasSuffix(o.Does, ", on arrival") }

// ForgetsRepeats reports whether o is a deduplication whose keys expire.
func ForgetsRepeats(o *blueprint.OperatorBlueprint) bool {
	return o.StateKind == "deduplicate" && !strings.Contains(o.Does, "within: forever")
}

// timingOptions matches the options at the end of a description that only tell when a result is
// emitted or expires. sideTTLs matches join.ttl.
var (
	timingOptions = regexp.MustCompile(
		`([;,] ((order:|ttl:|final:|kept for|final after) [\w.]+|on arrival|then final|emitted at checkpoints))+$`)
	sideTTLs = regexp.MustCompile(`, ttl: \{[\w.]+, [\w.]+\}`)
)

// Computation returns the description of o without what changes no field of a record: its order,
// its expiry, and the name of the right side of a join.
func Computation(o *blueprint.OperatorBlueprint) string {
	if !o.HasState() {
		return o.Does
	}
	does := timingOptions.ReplaceAllString(withoutDeadline(o), "")
	if _, joins := o.StateArgs["the second input"]; joins && len(o.From) > 1 {
		does = strings.Replace(does, "with: "+o.From[len(o.From)-1], "with:", 1)
		does = sideTTLs.ReplaceAllString(does, ", ttl")
	}
	return does
}

// withoutDeadline returns the description of o with final: true in place of final_at. No pattern can
// tell where that expression ends, so its text comes from the description of the state.
func withoutDeadline(o *blueprint.OperatorBlueprint) string {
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

// KeysOfInputs splits the meaning of the key of o into those of its inputs. It also splits a key that
// contains the operator or.
func KeysOfInputs(o *blueprint.OperatorBlueprint) []string { return strings.Split(o.KeyMeans, " or ") }

// SameDurations reports whether two arguments are equal durations, or lists of them, such as 1m and 60s.
func SameDurations(was, is string) bool {
	return slices.EqualFunc(strings.Split(was, ", "), strings.Split(is, ", "), func(a, b string) bool {
		before, badBefore := duration.Parse(a)
		now, badNow := duration.Parse(b)
		return badBefore == nil && badNow == nil && before == now
	})
}

// anyOfValue finds any use of the value.
var anyOfValue = regexp.MustCompile(`\bvalue\b`)

// KeyReadsValue reports whether the key of o depends on a whole value. With orPart, a part counts too.
func KeyReadsValue(o *blueprint.OperatorBlueprint, orPart bool) bool {
	means := cmp.Or(o.KeyMeans, o.Key)
	return dag.AllOfValue.MatchString(means) || orPart && anyOfValue.MatchString(means)
}

// KeyMentions reports whether the key of o may derive from one of the expressions.
func KeyMentions(o *blueprint.OperatorBlueprint, expressions []string) bool {
	return slices.ContainsFunc(expressions, func(source string) bool {
		return strings.Contains(o.KeyMeans, source) || strings.Contains(o.KeyMeans, dag.DigestPrefix)
	})
}

// LongestFullMeaning returns the length of the longest meaning of a key in b. It returns 0 if one has
// a digest, because the release that stored b then limits all meanings.
func LongestFullMeaning(b *blueprint.Blueprint) (length int) {
	for i := range b.Operators {
		means := b.Operators[i].KeyMeans
		if strings.Contains(means, dag.DigestPrefix) {
			return 0
		}
		length = max(length, len(means))
	}
	return length
}
