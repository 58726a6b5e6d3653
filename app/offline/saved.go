package offline

import (
	"errors"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// Saved is a checkpoint in a form that can be written as JSON.
type Saved struct {
	// Blueprint is the plan in its stored form, and Groups is its number of key groups.
	Blueprint string
	Groups    int
	Taken     time.Time
	Positions []record.Position
	// States holds the entries of each operator.
	States   map[string][]verb.Entry
	InFlight []InFlight `json:",omitempty"`
}

// Save returns the last checkpoint. It fails for a job of StartFinite or StartStreaming (j.finite),
// whose checkpoints do not copy the state.
func (j *Job) Save() (Saved, error) {
	c := j.last
	if c == nil || j.finite {
		return Saved{}, errors.New("the job has no checkpoint")
	}
	return Saved{
		Blueprint: c.blueprint, Groups: c.groups, Taken: c.taken, Positions: c.positions, States: c.states,
		InFlight: c.inFlight,
	}, nil
}

// Restore is Restart from a saved checkpoint. The input topics must have the records up to its
// positions.
func (j *Job) Restore(s Saved, o Options) error {
	j.last = &checkpoint{
		blueprint: s.Blueprint, groups: s.Groups, taken: s.Taken, positions: s.Positions, states: s.States,
		inFlight: s.InFlight,
	}
	return j.Restart(o)
}
