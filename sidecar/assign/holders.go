package assign

import "slices"

// Holding lists the subtasks whose files an instance has on its disk.
type Holding struct {
	// Current are the subtasks of which it has a recent checkpoint.
	Current []int `json:"current,omitempty"`
	// Partial are the subtasks of which it may have some files.
	Partial []int `json:"partial,omitempty"`
}

// restoreCosts returns the cost of restoring each subtask at each member, which is 0 where the
// subtask ran before. A member with a current copy downloads nothing, one with a partial copy some
// files, and any other all of them. The weights make a single download cost more than moving every
// subtask to a current copy, and two partial downloads more than a whole one.
func (a *assignment) restoreCosts(holdings map[string]Holding) [][]int {
	const current = 1
	partial, whole := 3*len(a.of), 4*len(a.of)

	costs := make([][]int, len(a.of))
	for subtask := range costs {
		costs[subtask] = make([]int, len(a.members))
		for member, id := range a.members {
			switch {
			case a.before[subtask] == member:
			case slices.Contains(holdings[id].Current, subtask):
				costs[subtask][member] = current
			case slices.Contains(holdings[id].Partial, subtask):
				costs[subtask][member] = partial
			default:
				costs[subtask][member] = whole
			}
		}
	}
	return costs
}

// transfer is an edge between two members: a subtask moves along it, at a change of the cost. An
// edge with the subtask nobody lets a chain of transfers begin or end.
type transfer struct{ from, to, subtask, cost int }

// preferHolders turns a balanced assignment into the balanced one with the lowest cost of
// restoring. It treats the members as a graph whose edges are the possible moves. A cycle of moves
// with a negative cost keeps the balance and is an improvement, so it applies such cycles until
// none is left.
//
// Swaps of two subtasks could miss the optimum, and that is not good enough. A coordinator may have
// made the members load the files for a planned assignment. Its successor sees only who holds which
// files, and must still find an assignment without downloads.
func (a *assignment) preferHolders() {
	for {
		cycle := negativeCycle(len(a.members)+1, a.transfers())
		if cycle == nil {
			return
		}

		for _, t := range cycle {
			if t.subtask != nobody {
				a.put(t.subtask, t.to)
			}
		}
	}
}

// transfers returns all edges. If the subtasks do not divide evenly, a chain of moves also keeps
// the balance if it begins at a member with the larger share and ends at one with the smaller
// share. An extra node turns such a chain into a cycle: it has an edge from each member with the
// smaller share, and one to each member with the larger share.
func (a *assignment) transfers() (edges []transfer) {
	for subtask, from := range a.of {
		for to, cost := range a.costs[subtask] {
			edges = append(edges, transfer{from, to, subtask, cost - a.costs[subtask][from]})
		}
	}

	extra := len(a.members)
	for member, load := range a.load {
		if load > len(a.of)/len(a.members) {
			edges = append(edges, transfer{from: extra, to: member, subtask: nobody})
		} else {
			edges = append(edges, transfer{from: member, to: extra, subtask: nobody})
		}
	}
	return edges
}

// negativeCycle returns a cycle with a negative cost, or nil. It is the Bellman-Ford algorithm.
func negativeCycle(nodes int, edges []transfer) []transfer {
	distance, via := make([]int, nodes), make([]transfer, nodes)
	var last int
	for range nodes {
		last = nobody
		for _, e := range edges {
			if d := distance[e.from] + e.cost; d < distance[e.to] {
				distance[e.to], via[e.to] = d, e
				last = e.to
			}
		}
		if last == nobody {
			return nil
		}
	}

	// last may only be reachable from the cycle. Going back this many edges surely ends on it.
	for range nodes {
		last = via[last].from
	}

	cycle := []transfer{via[last]}
	for node := via[last].from; node != last; node = via[node].from {
		cycle = append(cycle, via[node])
	}
	return cycle
}
