package raftcoord

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
)

// maxPrepared bounds the checkpoints that are prepared and not committed.
const maxPrepared = 64

// State is the replicated coordination state of a job. The zero value is the initial state.
type State struct {
	// Cluster is the ID of the cluster that holds this state. Recover gives the cluster a new ID.
	Cluster string `json:"cluster,omitempty"`
	// Members are the instances, sorted by ID.
	Members []Member `json:"members,omitempty"`
	// Attempt is the newest attempt, 0 before the first. Leader coordinates it, Participants run it.
	Attempt      record.Attempt `json:"attempt,omitempty"`
	Leader       string         `json:"leader,omitempty"`
	Participants []string       `json:"participants,omitempty"`
	// Restored is true once the attempt has resolved earlier in-doubt transactions and resumed from
	// Committed.
	Restored bool `json:"restored,omitempty"`
	// Committed is the last checkpoint that is known to be committed. The ledger may know of later ones.
	Committed record.CheckpointID `json:"committed,omitempty"`
	// Prepared lists the checkpoints after Committed that await their commit, in ascending order
	// without gaps. Until Restored is true, they belong to an earlier attempt and are in doubt.
	Prepared []Prepared `json:"prepared,omitempty"`
}

// Member is the entry of one instance in the replicated state.
type Member struct {
	ID string `json:"id"`
	// Address is the address at which other instances reach this one.
	Address string `json:"address"`
	// Subtasks is the number of subtasks that the instance runs.
	Subtasks int `json:"subtasks"`
	// Version is its build of Weir.
	Version string `json:"version,omitempty"`
}

// clone returns a deep copy of s, which the caller may change.
func (s State) clone() State {
	s.Members, s.Participants, s.Prepared = slices.Clone(s.Members), slices.Clone(s.Participants), slices.Clone(s.Prepared)
	return s
}

func (s State) member(id string) (at int, found bool) {
	return slices.BinarySearchFunc(s.Members, id, func(m Member, id string) int { return strings.Compare(m.ID, id) })
}

// last is the newest checkpoint that is prepared or committed.
func (s State) last() record.CheckpointID {
	return s.Committed + record.CheckpointID(len(s.Prepared))
}
