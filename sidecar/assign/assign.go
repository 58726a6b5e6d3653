// Package assign gives the subtasks of a job to its instances.
//
// The plan fixes which source partitions, key groups and output partitions a subtask owns,
// whichever instance runs it. So each of those has one owner in every assignment. The assignment is
// balanced: the instances' numbers of subtasks differ by at most one. It is sticky: a subtask stays
// where it was, with its state, unless balance moves it. A subtask that moves goes to an instance
// that holds its files, if possible.
//
// Among the assignments that meet those goals, Assign looks for one in which few instances write to
// the same broker. Before a broker accepts a transaction's first write to a partition, it checks
// with the transaction coordinator that the partition belongs to the transaction. It makes those
// checks one at a time, so each further instance that writes to it has to wait.
//
// The result depends on nothing but the input.
package assign

import (
	"cmp"
	"slices"
)

// Input is what an assignment is made of.
type Input struct {
	// Subtasks is the number of subtasks of the job.
	Subtasks int
	// Members are the instances that take part, in any order; at least one.
	Members []string
	// Before is the instance that each subtask ran in last, "" where it ran nowhere; nil at first.
	Before []string
	// Brokers has, for each subtask, the brokers that lead its output partitions. It is nil if they
	// are not known.
	Brokers [][]string
	// Holdings are the files that each member has; nil where that is not known.
	Holdings map[string]Holding
}

// Assign returns the subtasks of each member, ascending.
func Assign(in Input) map[string][]int {
	a := newAssignment(in)
	a.keep()
	a.give()
	a.preferHolders()
	if in.Brokers != nil {
		a.gather()
	}
	result := make(map[string][]int, len(a.members))
	for _, m := range a.members {
		result[m] = nil
	}
	for subtask, m := range a.of {
		result[a.members[m]] = append(result[a.members[m]], subtask)
	}
	return result
}

// nobody is the member of a subtask that has none.
const nobody = -1

// assignment is an assignment under construction. It refers to members by index.
type assignment struct {
	members []string
	// before and of are the previous and the current member of each subtask. load is the number of
	// subtasks of each member.
	before, of, load []int
	// costs[subtask][member] is what it takes to restore the subtask at the member; see
	// restoreCosts.
	costs   [][]int
	writers writers
}

// newAssignment returns an assignment in which no subtask has a member yet. A subtask whose
// previous instance is no member any more counts as having run nowhere.
func newAssignment(in Input) *assignment {
	a := &assignment{members: slices.Compact(slices.Sorted(slices.Values(in.Members)))}
	a.load = make([]int, len(a.members))
	a.before, a.of = make([]int, in.Subtasks), make([]int, in.Subtasks)
	for subtask := range a.of {
		a.before[subtask], a.of[subtask] = nobody, nobody
		if subtask < len(in.Before) {
			if i, here := slices.BinarySearch(a.members, in.Before[subtask]); here {
				a.before[subtask] = i
			}
		}
	}
	a.costs = a.restoreCosts(in.Holdings)
	a.writers = newWriters(in, len(a.members))
	return a
}

// put gives a subtask to a member.
func (a *assignment) put(subtask, member int) {
	if was := a.of[subtask]; was != nobody {
		a.load[was]--
		a.writers.count(subtask, was, -1)
	}
	a.of[subtask] = member
	a.load[member]++
	a.writers.count(subtask, member, +1)
}

// keep leaves subtasks where they were, up to each member's share. If the subtasks do not divide
// evenly, some shares are larger by one, and go to the members that had most.
func (a *assignment) keep() {
	had := make([][]int, len(a.members))
	for subtask, m := range a.before {
		if m != nobody {
			had[m] = append(had[m], subtask)
		}
	}
	share, larger := len(a.of)/len(a.members), len(a.of)%len(a.members)
	order := make([]int, len(a.members))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(len(had[y]), len(had[x])) })
	for i, m := range order {
		quota := share
		if i < larger {
			quota++
		}
		for _, subtask := range had[m][:min(quota, len(had[m]))] {
			a.put(subtask, m)
		}
	}
}

// give hands each subtask that is still unassigned to the member with the fewest subtasks.
func (a *assignment) give() {
	for subtask, m := range a.of {
		if m == nobody {
			a.put(subtask, slices.Index(a.load, slices.Min(a.load)))
		}
	}
}

// gather reduces the number of members that write to each broker, without harming balance or
// stickiness. It repeatedly swaps two subtasks, or moves one to a member with fewer. This local
// search may miss the optimum, but an exhaustive search would take exponential time.
func (a *assignment) gather() {
	for better := true; better; {
		better = false
		for x := range a.of {
			for y := range x {
				better = a.try(x, a.of[y], y, a.of[x]) || better
			}
			for m, load := range a.load {
				if load < a.load[a.of[x]] {
					better = a.try(x, m, x, m) || better
				}
			}
		}
	}
}

// try moves subtask x to member toX and y to toY, and reports whether it has kept the moves. It
// keeps them only if they lower writers.cost and do not raise the cost of restoring. To move a
// single subtask, the caller passes it as both x and y.
func (a *assignment) try(x, toX, y, toY int) bool {
	fromX, fromY := a.of[x], a.of[y]
	if fromX == toX || a.costs[x][toX]+a.costs[y][toY] > a.costs[x][fromX]+a.costs[y][fromY] {
		return false
	}
	before := a.writers.cost()
	a.put(x, toX)
	a.put(y, toY)
	if a.writers.cost() < before {
		return true
	}
	a.put(x, fromX)
	a.put(y, fromY)
	return false
}
