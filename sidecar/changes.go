package sidecar

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/topology"
)

// stored is the state of a checkpoint or savepoint.
type stored interface {
	// String names it for people.
	String() string
	// blueprint is the pipeline that wrote it.
	blueprint() []byte
	// holds says whether there may be state of an operator.
	holds(operator string) bool
}

// storedCheckpoint is a committed checkpoint of this job.
type storedCheckpoint struct{ *checkpoint.Manifest }

func (c storedCheckpoint) String() string    { return fmt.Sprintf("checkpoint %d", c.Checkpoint) }
func (c storedCheckpoint) blueprint() []byte { return []byte(c.Plan) }

func (c storedCheckpoint) holds(operator string) bool {
	return slices.ContainsFunc(c.States, func(h record.StateHandle) bool { return h.Operator == operator && len(h.KeyGroups) > 0 })
}

// transitionsFrom says what becomes of each operator when the pipeline goes on from what is stored. Operators of which there is no state
// lose none.
func transitionsFrom(s *Settings, from stored) ([]topology.Transition, error) {
	before, err := topology.ParseBlueprint(from.blueprint())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", from, err)
	}
	same := func(operator string) bool { return slices.Contains(s.Restore.SameKeys, operator) }
	list := topology.Compare(before, s.Graph.Blueprint(), same)
	for _, t := range list {
		for i := range t.Changes {
			if t.Changes[i].Loses && !from.holds(t.From) {
				t.Changes[i].Loses = false
				t.Changes[i].Reason += "; nothing is lost, for it has no entry"
			}
		}
	}
	return list, nil
}

// agreed fails with *StateLossError where state would be given up that nobody has given up.
func agreed(s *Settings, from stored, list []topology.Transition) error {
	loss := &StateLossError{From: from.String()}
	for _, t := range list {
		lost := t.Losses()
		if len(lost) == 0 {
			continue
		}
		if slices.Contains(s.Restore.DropState, t.Name()) {
			for _, c := range lost {
				s.Logger.Warn("state is left behind, as agreed", "what", c.String(), "from", from.String())
			}
			continue
		}
		failure.AddLoss(loss, &t)
	}
	if len(loss.Operators) > 0 {
		return loss
	}
	return nil
}
