package stored

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// InScript rewords an error for the user. A refusal names a step of the compiled pipeline, which the
// author of a SQL script has never seen. If err contains a scriptnames.Refusal, the result uses the
// names in the script instead, and has the exact value of the suggested --drop-state. list has the
// transitions that were refused, and edit is the result of EditOf. Any other error is returned as it is.
func InScript(s *settings.Settings, edit string, list []topology.Transition, err error) error {
	refusal, isRefusal := errors.AsType[scriptnames.Refusal](err)
	if !isRefusal {
		return err
	}

	step := refusal.Step()
	words := scriptnames.StepWords{DropName: consent.Value(step, edit)}
	if names := topology.ComparedNames(s.Graph, list); names != nil {
		words = scriptnames.StepWords{Subject: names.Step(step), DropName: consent.Value(soleDropName(s, list, step), edit)}
	}
	return refusal.Worded(words)
}

// soleDropName returns a value of --drop-state that drops nothing besides the records of step.
//
// The usual value is the name of the step's SQL view, but that applies to all steps of the view. It
// would also give up data of another such step if that step has waiting records that the edit sends
// on elsewhere, has a conversion that may fail, or loses state. The result is then the step's own name.
func soleDropName(s *settings.Settings, list []topology.Transition, step string) string {
	names := topology.ComparedNames(s.Graph, list)
	alsoAtRisk := func(t topology.Transition) bool {
		isSibling := !covers([]string{step}, t.Name()) && names.View(t.Name()) == names.View(step)
		return isSibling && (topology.Forwards(&t) || t.MayRefuse() || len(t.Losses()) > 0)
	}

	if slices.ContainsFunc(list, alsoAtRisk) {
		return step
	}
	return dropName(s, list, step)
}
