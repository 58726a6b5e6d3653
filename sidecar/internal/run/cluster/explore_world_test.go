package cluster

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
)

// This file is the world that the exploration moves through: instances, the connections between
// them, and what they share. The decisions in it are the real ones (who is expected, who may go on,
// which message is obeyed, who runs what, how attempts are numbered); what carries them out is a
// model, one step at a time.

const (
	maxInstances = 3
	maxSubtasks  = 3
	maxAttempts  = 12
	nobody       = -1
)

var names = [maxInstances]string{"a", "b", "c"}

// bug is a fault planted into the model, to show that the exploration would find it in the product.
type bug uint8

const (
	noBug bug = iota
	bugBeginEarly
	bugNoFence
	bugReadBeforeFence
	bugNoAgreement
	bugOwnNumbers
	bugOverlap
	bugNoWait
	bugKeepLost
	bugEarlyCommit
	bugMixPipelines
	bugForgetRevision
	bugChooseAtOnce
	bugIgnoreUnfit
)

// faults are how often each kind of fault may happen on one path: an instance crashes; a connection
// breaks; another leader is elected while the previous one is still active and does not know.
type faults struct{ crashes, cuts, elections uint8 }

// size bounds a world. Each subtask has one input record for each checkpoint.
type size struct {
	instances, subtasks   int
	checkpoints, attempts uint8
	faults                faults
	// changing says that an instance which crashes comes back with another pipeline than those that never did.
	changing bool
	// upgraded instances have the new pipeline from the start, when the old one has made the last
	// checkpoint. unfit says that every attempt with the new pipeline fails to restore.
	upgraded int
	unfit    bool
	bug      bug
}

type kind uint8

const (
	// What a coordinator does, in order.
	stepChoose kind = iota
	stepRoll
	stepFence
	stepRead
	stepStaff
	stepManifest
	stepAgree
	stepEndTxn
	stepTell
	// What a worker does.
	stepRestore
	stepWork
	stepFinish
	// What happens between them. i is the coordinator, j the worker.
	stepDown
	stepUp
	stepConnect
	stepSwitch
	stepWorkerNotices
	stepCoordinatorNotices
	stepElect
	stepLearn
	stepRestart
	// Faults.
	stepCrash
	stepDepose
	stepCutWorker
	stepCutCoordinator
)

var kindNames = [...]string{"chooses a revision", "rolls forward", "fences", "reads the ledger", "staffs",
	"writes the manifest", "agrees on prepared",
	"ends the transaction", "agrees on committed", "restores", "works", "has let go", "sends", "hears", "connects",
	"leaves for another",
	"notices", "misses", "is elected", "learns that it is deposed", "restarts", "CRASHES", "IS ELECTED BESIDE ANOTHER",
	"LOSES ITS CONNECTION",
	"LOSES A WORKER"}

type step struct {
	kind kind
	i, j int
}

func (s step) String() string {
	return fmt.Sprintf("%s %s (%s)", names[s.i], kindNames[s.kind], names[s.j])
}

// node is an instance.
type node struct {
	up bool
	// changed says that it has the new pipeline.
	changed bool
	// refused says that an attempt of this process has failed to restore.
	refused bool
	// lead is what it coordinates, nil where it does not. It may be deposed and not know.
	lead *lead
	// newest is the newest attempt that this process has heard of, coordinated the last that it
	// coordinated itself, -1 at first.
	newest, coordinated record.Attempt
	// tenure is the last attempt that it was told to work for by another instance, 0 at first.
	tenure record.Attempt
	conn   conn
	// share holds the slot of the instance; waiting are those that want it.
	share   held
	waiting []held
	ranIn   [maxSubtasks]string
}

// conn is a worker's end of its connection to a coordinator. dead says that the other end is gone;
// what was sent before that may still arrive.
type conn struct {
	to   int
	dead bool
	down []mail
}

// world is all instances and what they share.
type world struct {
	size  *size
	nodes [maxInstances]node
	kafka brokers
	raft  consensus
	store []manifest
	// owners says which instance ran a subtask in an attempt, by its number from 1.
	owners   [maxAttempts][maxSubtasks]int8
	attempts uint8
	// transfers counts the leadership transfers. tookOver says that the new pipeline has begun an attempt.
	transfers uint8
	tookOver  bool
	spent     faults
	exhausted bool
	violation error
}

func newWorld(s *size) *world {
	w := &world{size: s, raft: consensus{leader: nobody, head: nobody}}
	for i := range s.instances {
		w.nodes[i] = fresh()
		w.nodes[i].changed = i < s.upgraded
	}
	if s.mixed() {
		w.raft.record = revision.Record{Current: revisionOf(false), Proven: true}
	}
	return w
}

func fresh() node { return node{up: true, coordinated: -1, conn: conn{to: nobody}} }

func (w *world) clone() *world {
	c := *w
	for i := range c.nodes {
		if l := c.nodes[i].lead; l != nil {
			d := *l
			c.nodes[i].lead = &d
		}
	}
	return &c
}

func (w *world) violate(format string, args ...any) {
	if w.violation == nil {
		w.violation = fmt.Errorf(format, args...) //nolint:err113 // for people
	}
}

func (w *world) done() bool { return w.kafka.last().checkpoint == w.size.checkpoints }

func (w *world) majority() bool {
	up := 0
	for i := range w.size.instances {
		if w.nodes[i].up {
			up++
		}
	}
	return up > w.size.instances/2
}

// enabled lists what may happen next. live says that some of it is no fault.
func (w *world) enabled() (steps []step, live bool) {
	add := func(may bool, k kind, i, j int) {
		if may {
			steps = append(steps, step{k, i, j})
			live = live || k < stepCrash
		}
	}
	f := w.size.faults
	for i := range w.size.instances {
		n := &w.nodes[i]
		add(!n.up, stepRestart, i, i)
		if !n.up {
			continue
		}
		add(w.spent.crashes < f.crashes, stepCrash, i, i)
		if n.lead != nil {
			next, may := w.next(i)
			add(may, next, i, i)
			add(w.raft.leader != i || !w.majority(), stepLearn, i, i)
		} else if w.majority() {
			add(w.raft.leader == nobody, stepElect, i, i)
			add(w.raft.leader != nobody && w.spent.elections < f.elections, stepDepose, i, i)
		}
		add(n.share.state == restoring, stepRestore, i, i)
		add(n.share.state != none && len(n.share.todo) > 0, stepWork, i, i)
		add(n.share.state == ending, stepFinish, i, i)
		for j := range w.size.instances {
			w.between(i, j, add)
		}
	}
	return steps, live
}

// between lists what may happen to the connection of worker j to coordinator i.
func (w *world) between(i, j int, add func(bool, kind, int, int)) {
	l, c := w.nodes[i].lead, &w.nodes[j].conn
	if i == j || !w.nodes[j].up && (l == nil || !l.remotes[j].present) {
		return
	}
	cut := w.spent.cuts < w.size.faults.cuts
	if w.nodes[j].up {
		add(l != nil && c.to == nobody && w.nodes[j].lead == nil, stepConnect, i, j)
		if c.to == i {
			add(len(c.down) > 0, stepDown, i, j)
			add(c.dead, stepWorkerNotices, i, j)
			add(!c.dead && w.raft.leader != i && w.raft.leader != nobody, stepSwitch, i, j)
			add(!c.dead && cut, stepCutWorker, i, j)
		}
	}
	if l != nil && l.remotes[j].present {
		r := &l.remotes[j]
		add(len(r.up) > 0, stepUp, i, j)
		add(!r.linked, stepCoordinatorNotices, i, j)
		add(r.linked && cut, stepCutCoordinator, i, j)
	}
}

func (w *world) take(s step) {
	switch s.kind {
	case stepRestore:
		w.restore(s.i)
	case stepWork:
		w.work(s.i)
	case stepFinish:
		w.nodes[s.i].share = held{}
		w.occupy(s.i)
	case stepDown:
		c := &w.nodes[s.j].conn
		m := c.down[0]
		c.down = c.down[1:]
		w.obey(s.j, m)
	case stepUp:
		r := &w.nodes[s.i].lead.remotes[s.j]
		m := r.up[0]
		r.up = r.up[1:]
		w.hear(s.i, s.j, m)
	case stepConnect:
		w.connect(s.i, s.j)
	case stepCutWorker, stepCutCoordinator:
		w.spent.cuts++
		if s.kind == stepCutCoordinator {
			w.lose(s.i, s.j)
		} else {
			w.hangUp(s.j)
		}
	case stepSwitch, stepWorkerNotices:
		w.hangUp(s.j)
	case stepCoordinatorNotices:
		w.lose(s.i, s.j)
	case stepElect, stepDepose, stepLearn, stepCrash, stepRestart:
		w.fate(s)
	default:
		w.coordinate(s)
	}
}

// fate is what happens to an instance as a whole.
func (w *world) fate(s step) {
	n := &w.nodes[s.i]
	switch s.kind {
	case stepElect, stepDepose:
		if s.kind == stepDepose {
			w.spent.elections++
		}
		w.raft.leader = s.i
		n.lead = &lead{view: w.raft.attempt, phase: w.size.firstPhase()}
	case stepLearn:
		if w.raft.leader == s.i { // a leader without a majority gives up
			w.raft.leader = nobody
		}
		w.resign(s.i)
	case stepCrash:
		w.spent.crashes++
		w.crash(s.i)
	case stepRestart:
		*n = fresh()
		n.changed = w.size.changing || s.i < w.size.upgraded
	}
}

// connect connects worker j to coordinator i, replacing any earlier connection.
func (w *world) connect(i, j int) {
	if w.nodes[i].lead.remotes[j].present {
		w.lose(i, j)
	}
	w.nodes[j].conn = conn{to: i}
	w.nodes[i].lead.remotes[j] = remoteEnd{
		present: true, linked: true, changed: w.nodes[j].changed, refused: w.nodes[j].refused,
	}
}

// hangUp is the worker's end of its connection.
func (w *world) hangUp(j int) {
	c := &w.nodes[j].conn
	if l := w.nodes[c.to].lead; l != nil && !c.dead {
		l.remotes[j].linked = false
	}
	*c = conn{to: nobody}
	w.endShare(j, false)
}

// lose is the coordinator's end of its connection to a worker.
func (w *world) lose(i, j int) {
	l := w.nodes[i].lead
	if l.remotes[j].linked {
		w.nodes[j].conn.dead = true
	}
	l.remotes[j] = remoteEnd{}
	if l.members&(1<<j) != 0 && w.size.bug != bugKeepLost {
		w.fail(i)
	}
}

// resign ends the coordination of an instance: its connections close, its own share ends.
func (w *world) resign(i int) {
	l := w.nodes[i].lead
	for j := range w.size.instances {
		if l.remotes[j].linked {
			w.nodes[j].conn.dead = true
		}
	}
	w.endShare(i, true)
	w.nodes[i].lead = nil
}

func (w *world) crash(i int) {
	n := &w.nodes[i]
	if n.lead != nil {
		w.resign(i)
	}
	if c := n.conn; c.to != nobody && !c.dead {
		w.nodes[c.to].lead.remotes[i].linked = false
	}
	if w.raft.leader == i {
		w.raft.leader = nobody
	}
	*n = node{conn: conn{to: nobody}}
}

// send puts a message of coordinator i on its way to a member, which may be itself.
func (w *world) send(i, j int, m mail) {
	if i == j {
		w.obeyOwn(i, m)
		return
	}
	if w.nodes[i].lead.remotes[j].linked {
		c := &w.nodes[j].conn
		c.down = push(c.down, m)
	}
}

// reply puts a message of worker j on its way to its coordinator.
func (w *world) reply(j int, own bool, m mail) {
	if own {
		w.hear(j, j, m)
		return
	}
	if c := w.nodes[j].conn; c.to != nobody && !c.dead {
		r := &w.nodes[c.to].lead.remotes[j]
		r.up = push(r.up, m)
	}
}

func push[T any](s []T, v T) []T { return append(slices.Clip(s), v) }
