package task

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Replay distributes the in-flight records of a checkpoint over the subtasks of a plan.
type Replay struct {
	plan *topology.Plan
	runs func(subtask int) bool
	// own and others have the records for each subtask. own has those that their receiver had
	// stored in the checkpoint. others has those that no subtask had received yet, such as records
	// on their way to another instance. The records in own are older, and come first.
	// blocks has the rows that outputs have held on disk, which are older still.
	blocks, own, others map[int][]Restored
	// rereads are by subtask. skips caches Plan.RereadSkips, and route is that of the last reread record.
	rereads map[int][]Reread
	skips   map[rereadRoute]map[topology.Target]bool
	route   rereadRoute
	// forwardedBytes is the size so far of the records that an edit has taken out of the state of a
	// step (replay_spill.go). disk has those that do not stay in memory.
	forwardedBytes int
	disk           spill.File
}

// rereadRoute is what the records of a Reread have in common.
type rereadRoute struct {
	at        record.SourcePartition
	addresses string
}

// NewReplay returns a Replay that keeps the records of the subtasks for which runs is true.
func NewReplay(plan *topology.Plan, runs func(subtask int) bool) *Replay {
	return &Replay{
		plan: plan, runs: runs,
		blocks: map[int][]Restored{}, own: map[int][]Restored{}, others: map[int][]Restored{},
		rereads: map[int][]Reread{}, skips: map[rereadRoute]map[topology.Target]bool{},
	}
}

// maxRestored bounds the records that are processed at once.
const maxRestored = 1000

// Add takes in-flight records that were read from a checkpoint. h describes the file that has them,
// and c the channel that they were in. Their Source must be an index into the sources of r's plan.
// c.Into names their destinations, which here are the steps and topics that are to receive them. A
// destination that the plan lacks is skipped.
func (r *Replay) Add(h *record.InFlight, c record.Channel, records []record.Record) {
	if topology.IsReread(c.Into) {
		for i := range records {
			r.addReread(c.Into, &records[i])
		}
		return
	}
	for _, name := range c.Into {
		if d, ok := r.plan.Destination(name); ok {
			r.place(h, c, &d, d.Convert(records))
		}
	}
}

// place assigns each record to the subtask that handles it for destination d. After rescaling or a
// change of the partition count, that may differ from the original receiver.
func (r *Replay) place(h *record.InFlight, c record.Channel, d *topology.Destination, records []record.Record) {
	// h.Subtask wrote the file. If it is not the receiver of the channel, it was still sending these.
	to := r.own
	if c.To != h.Subtask {
		to = r.others
	}
	for i := range records {
		subtask, sure := d.Subtask(&records[i])
		// sure is false if any subtask may take the record. If the parallelism is unchanged, it
		// then stays with its original receiver. A record for chain 0 is the exception: it must go
		// to the subtask that now reads its partition, which d.Subtask has returned.
		if !sure && d.Chain > 0 && h.Subtasks == r.plan.Subtasks {
			subtask = c.To
		}
		if !r.runs(subtask) {
			continue
		}
		list := to[subtask]
		// Consecutive records with the same target and sender share an entry, up to maxRestored. The
		// first record of a call always starts a new entry.
		if last := len(list) - 1; i > 0 && last >= 0 && list[last].Target == d.Target && list[last].From == c.From &&
			len(list[last].Records) < maxRestored {
			list[last].Records = append(list[last].Records, records[i])
			continue
		}
		to[subtask] = append(list, Restored{
			Chain: d.Chain, Target: d.Target, From: c.From, Records: []record.Record{records[i]},
		})
	}
}

// addReread gives an input record to the subtask that reads its partition, to be processed again
// (reread.go). addresses name the targets that its in-flight results were meant for. Consecutive
// records with the same partition and addresses share a Reread.
func (r *Replay) addReread(addresses []string, in *record.Record) {
	subtask := int(r.plan.Sources[in.Source].Owner[in.Partition])
	if !r.runs(subtask) {
		return
	}

	route := rereadRoute{record.SourcePartition{Source: in.Source, Partition: in.Partition}, strings.Join(addresses, ",")}
	if _, known := r.skips[route]; !known {
		r.skips[route] = r.plan.RereadSkips(int(in.Source), addresses)
	}

	// An equal route means the same partition, and so the same subtask, as the previous record had.
	// list is not empty then. No route equals the initial r.route, which has no addresses.
	list := r.rereads[subtask]
	if route != r.route || len(list[len(list)-1].Records) == maxRestored {
		list = append(list, Reread{Skipped: r.skips[route]})
	}
	last := &list[len(list)-1]
	last.Records = append(last.Records, *in)
	r.rereads[subtask], r.route = list, route
}

// Rereads returns the input that a subtask reads again, in place of in-flight records that the plan
// cannot use.
func (r *Replay) Rereads(subtask int) []Reread { return r.rereads[subtask] }

// Restored returns the in-flight records of the checkpoint that a subtask gets.
func (r *Replay) Restored(subtask int) []Restored {
	all := slices.Concat(r.blocks[subtask], r.own[subtask], r.others[subtask])
	slices.SortStableFunc(all, furtherFirst)
	return all
}

// furtherFirst sorts records that are further downstream first, because they are older. After
// rescaling, one chain may get the records of several former subtasks.
func furtherFirst(a, b Restored) int {
	step := func(t topology.Target) int {
		if t.Kind == topology.ToOutput {
			return math.MaxInt
		}
		return t.Index // steps are in the order in which records pass them
	}
	return cmp.Compare(step(b.Target), step(a.Target))
}
