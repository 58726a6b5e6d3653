package stored

import (
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// firstWaitingVersion is the first plan version in which a quiet source does not follow other
// sources by default.
const firstWaitingVersion = 6

// CheckWaits fails if the job that wrote the state went on without a quiet source, and the pipeline
// would wait for that source although it states no choice. A bounded run waits for none.
func CheckWaits(s *settings.Settings, from State) error {
	version, err := topology.PlanVersionOf(from.Blueprint())
	if err != nil || version >= firstWaitingVersion || s.Until != "" {
		return nil //nolint:nilerr // Transitions reports the error
	}

	waits := s.Graph.DefaultWaits(func(source string) bool {
		return slices.ContainsFunc(from.Offsets(), func(p record.Position) bool {
			return p.Clock.Timed && subscription.SourceOf(p.Source) == source
		})
	})
	if len(waits.Sources) == 0 {
		return nil
	}
	return &newWaitError{waits}
}

// newWaitError means that a job would begin to wait for quiet sources.
type newWaitError struct{ waits topology.TableWaits }

func (e *newWaitError) Error() string {
	return "the job needs a choice, because it has so far gone on without an input that was quiet for 10s: " +
		e.waits.Text()
}

// OperatorDecides reports that a restart cannot fix the error.
func (*newWaitError) OperatorDecides() bool { return true }
