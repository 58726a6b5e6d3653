package load

import (
	"slices"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// The load of a subtask is measured by sampling. Each sample notes which step is running, and what
// keeps each chain from working, its obstacle, such as a full sink. This file counts the samples,
// and turns the counts into shares of time for each node of the job's graph.

// tally counts the samples of one subtask.
type tally struct {
	// reading counts the samples that found the subtask taking records from its sources.
	reading int
	// steps counts the samples that found each step running. chains counts, for each chain, the
	// samples by task.Obstacle, whose highest value is PendingCalls.
	steps  []int
	chains [][task.PendingCalls + 1]int
}

func newTally(plan *topology.Plan) tally {
	return tally{steps: make([]int, len(plan.Steps)), chains: make([][task.PendingCalls + 1]int, len(plan.Chains))}
}

func (t *tally) sample(p Probe) {
	if activity := p.Activity(); activity == task.Reading {
		t.reading++
	} else if activity != task.Sleeping {
		t.steps[activity]++
	}
	for chain := range t.chains {
		t.chains[chain][p.Obstacle(chain)]++
	}
}

func (t *tally) add(other tally) {
	t.reading += other.reading
	for i, n := range other.steps {
		t.steps[i] += n
	}
	for chain, obstacles := range other.chains {
		for o, n := range obstacles {
			t.chains[chain][o] += n
		}
	}
}

func (t *tally) busy() int {
	busy := t.reading
	for _, n := range t.steps {
		busy += n
	}
	return busy
}

// load returns the shares of time of a node in this subtask. A sample does not tell which source
// was being read, so each source is charged all the time of reading. Likewise all sinks use one
// buffer, so each sink is charged all the time in which that buffer was full.
func (t *tally) load(n *node, share func(samples int) float64) jobstatus.Load {
	l, busy := jobstatus.Load{Node: n.ID, Subtasks: 1}, 0
	for _, step := range n.steps {
		busy += t.steps[step]
	}
	if n.Kind == jobstatus.SourceNode {
		busy += t.reading
	}
	l.Busy = share(busy)
	if n.writes() {
		for _, obstacles := range t.chains {
			l.KafkaWait = max(l.KafkaWait, share(obstacles[task.FullSink]))
		}
	}
	for _, chain := range n.chains {
		obstacles := t.chains[chain]
		// Each chain overwrites Backpressured on purpose. The last chain emits the node's results,
		// so it shows whether the nodes downstream hold this one up. For a source, only chain 0
		// counts, which reads from Kafka.
		if n.Kind != jobstatus.SourceNode || chain == 0 {
			l.Backpressured = share(obstacles[task.FullSink] + obstacles[task.FullChannel])
		}
		// Only keyed operators and table sources have state to wait for.
		if n.Keyed || n.Table {
			l.StateWait = max(l.StateWait, share(obstacles[task.StalledState]))
		}
	}
	if n.calls > 0 {
		l.ServiceWait = share(t.chains[n.calls][task.PendingCalls])
	}
	return l
}

// isActive reports whether a sample has found the subtask at work or held up.
func isActive(t tally) bool {
	for _, obstacles := range t.chains {
		if slices.Max(obstacles[task.NoObstacle+1:]) > 0 {
			return true
		}
	}
	return t.busy() > 0
}
