// Package moves decides which subtasks each instance preloads, and when a planned move may happen.
// It does no I/O.
//
// A plan is not replicated. The instances report the files that they hold, and any coordinator
// derives the prepared assignment from those reports.
package moves

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/sidecar/assign"
	"github.com/weirstream/weir/sidecar/control"
)

// Instance is an instance that is connected to the coordinator, or the coordinator itself.
type Instance struct {
	ID string
	// Eligible is true if the instance could run subtasks in the next attempt.
	Eligible bool
	control.Preloaded
}

// Cluster is what the coordinator knows at one time.
type Cluster struct {
	// Instances has the coordinator last.
	Instances []Instance
	// Owners has the instance that runs each subtask, or ran it last.
	Owners []string
	// Brokers is assign.Input.Brokers.
	Brokers [][]string
}

// Holdings returns assign.Input.Holdings.
func (c Cluster) Holdings() map[string]assign.Holding {
	holdings := map[string]assign.Holding{}
	for _, in := range c.Instances {
		holdings[in.ID] = in.Holding
	}
	return holdings
}

// ids returns the instances that match.
func (c Cluster) ids(match func(Instance) bool) (ids []string) {
	for _, in := range c.Instances {
		if match(in) {
			ids = append(ids, in.ID)
		}
	}
	return ids
}

func (in Instance) stays() bool { return in.Eligible && !in.Stopping }

func (in Instance) stops() bool { return in.Stopping }

func (in Instance) current() []int { return in.Current }

// works reports whether an instance runs subtasks.
func (c Cluster) works(id string) bool { return slices.Contains(c.Owners, id) }

// assign returns the subtasks of each of members.
func (c Cluster) assign(members []string) map[string][]int {
	if len(members) == 0 {
		return nil
	}
	return assign.Assign(assign.Input{
		Subtasks: len(c.Owners), Members: members, Before: c.Owners, Brokers: c.Brokers, Holdings: c.Holdings(),
	})
}

// assignsLike reports whether both clusters have the same owners, candidates and holdings.
func (c Cluster) assignsLike(other Cluster) bool {
	return slices.Equal(c.Owners, other.Owners) && slices.Equal(c.ids(Instance.stays), other.ids(Instance.stays)) &&
		reflect.DeepEqual(c.Holdings(), other.Holdings())
}

// gains returns the subtasks that would move to each of members.
func (c Cluster) gains(members []string) map[string][]int {
	gains := map[string][]int{}
	for id, subtasks := range c.assign(members) {
		for _, subtask := range subtasks {
			if c.Owners[subtask] != id {
				gains[id] = append(gains[id], subtask)
			}
		}
	}
	return gains
}

// lacking counts the gains that are not among the subtasks which has returns for their instance.
func (c Cluster) lacking(gains map[string][]int, has func(Instance) []int) (n int) {
	for _, in := range c.Instances {
		for _, subtask := range gains[in.ID] {
			if !slices.Contains(has(in), subtask) {
				n++
			}
		}
	}
	return n
}

// standbys returns the subtasks that each instance would inherit after the loss of any one worker.
func (c Cluster) standbys() map[string][]int {
	standbys := map[string][]int{}
	for _, lost := range c.Instances {
		if !c.works(lost.ID) {
			continue
		}

		others := c.ids(func(in Instance) bool { return in.stays() && in.ID != lost.ID })
		for id, subtasks := range c.gains(others) {
			standbys[id] = append(standbys[id], subtasks...)
		}
	}
	return standbys
}
