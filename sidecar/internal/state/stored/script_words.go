package stored

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// InScript rewords an error for the author of a SQL script. A refusal names a step of the compiled
// pipeline, which that author has never seen. If err contains a scriptnames.Refusal, the result
// uses the names in the script instead, also for the suggested --drop-state. list has the
// transitions that were refused. Any other error is returned as it is, and so is every error if the
// pipeline does not come from a script.
func InScript(s *settings.Settings, list []topology.Transition, err error) error {
	names := topology.ComparedNames(s.Graph, list)
	refusal, isRefusal := errors.AsType[scriptnames.Refusal](err)
	if names == nil || !isRefusal {
		return err
	}

	step := refusal.Step()
	return refusal.Worded(scriptnames.StepWords{Subject: names.Step(step), DropName: soleDropName(s, list, step)})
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
