// Package lasting keeps what a job knows about its own health from one checkpoint to the next: its
// known damage, its totals of dropped records, and the rates of its fields and joins.
//
// The coordinator of an attempt has a [Keeper]. It starts with the values of the restored
// checkpoint, adds what the subtasks report, and puts the result into each manifest and into the
// status. None of this affects a probe or a roll.
package lasting

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/internal/report/totals"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// pollInterval is the time between two reads of the notes that commands leave in the checkpoint
// store. A job without damage, warnings and dead letters reads none.
const pollInterval = 5 * time.Second

// Start is what an attempt knows before it reads a record.
type Start struct {
	Damage damage.List
	Totals totals.List
	Rates  rates.Table
	// Rebuildable are the topics that weir rebuild can correct.
	Rebuildable []string
	// Replays is true if the attempt reads records for a repair, which the totals already include.
	Replays bool
	Late    LateJudge
}

// Keeper serves one attempt. Any goroutine may use it.
type Keeper struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	start    Start
	// stepName returns the name of a step in messages.
	stepName func(string) string
	mu       struct {
		sync.Mutex
		damage damage.List
		// latest has the last acknowledgement of a checkpoint, by subtask.
		latest map[int]acknowledgement
		// cleared has the last result of totals.Queue.Cleared for each queue.
		cleared map[totals.Queue]int64
		// rates is the table of the last checkpoint, and observed has the reports for later ones.
		rates    rates.Table
		observed map[record.CheckpointID][]rates.Observation
		// unseen has the warnings about fields that no record has had, and logged all warnings
		// about rates, both as of that checkpoint.
		unseen, logged []rateWarning
	}
}

// acknowledgement has the values of a subtask's report. They cover the whole attempt.
type acknowledgement struct {
	losses []damage.Entry
	totals totals.List
}

// NewKeeper returns the Keeper of an attempt.
func NewKeeper(s *settings.Settings, catalog *checkpoint.Catalog, start Start) *Keeper {
	k := &Keeper{settings: s, catalog: catalog, start: start}
	names := sync.OnceValue(func() *scriptnames.Names { return topology.ScriptNames(s.Graph) })
	k.stepName = func(step string) string { return names().Step(step) }
	k.mu.rates, k.mu.observed = start.Rates, map[record.CheckpointID][]rates.Observation{}
	k.mu.damage, k.mu.latest, k.mu.cleared = start.Damage, map[int]acknowledgement{}, map[totals.Queue]int64{}
	return k
}

// Report notes the report of a subtask. Call it before the coordinator gets the report, so that the
// manifest with the offsets after a gap also has the gap.
func (k *Keeper) Report(r *control.Report) {
	if !r.Acknowledges() {
		return
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	for _, e := range r.Losses {
		// The job has read the snapshots of a replay before.
		if k.wasReported(e) || k.start.Replays && e.Snapshot.Topic != "" {
			continue
		}
		if e.Source != "" {
			e.Topics = TopicsOf(k.settings.Graph, e.Source)
		}
		k.mu.damage = k.mu.damage.Add(e, time.Now())
	}
	k.mu.damage = k.start.Late.Add(k.mu.damage, r.Late)
	k.observe(r)
	k.mu.latest[r.Subtask] = acknowledgement{losses: r.Losses, totals: r.Totals}
}

// wasReported reports whether a loss is in an earlier report. All subtasks of an instance repeat it
// in each report, even after it has been acknowledged. The caller holds the lock.
func (k *Keeper) wasReported(e damage.Entry) bool {
	isSame := func(was damage.Entry) bool { return was.Text == e.Text && was.Snapshot == e.Snapshot }
	for _, a := range k.mu.latest {
		if slices.ContainsFunc(a.losses, isSame) {
			return true
		}
	}
	return false
}

// Complete adds the present values to a manifest.
func (k *Keeper) Complete(m *checkpoint.Manifest) {
	m.Damage, m.Totals = k.present()
	m.Rates = k.nextRates(m.Checkpoint).Stored()
}

func (k *Keeper) present() (damage.List, totals.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sum := k.start.Totals
	if !k.start.Replays {
		for _, a := range k.mu.latest {
			sum = sum.Plus(a.totals)
		}
	}
	return k.mu.damage, sum
}

// Fill adds the present values to a status.
func (k *Keeper) Fill(s *jobstatus.Status) {
	list, sum := k.present()
	for _, e := range list {
		d := jobstatus.Damage{
			ID: e.ID, Time: e.Time, Text: e.Text, Topics: e.Topics, LateRecords: e.Late.Count,
			CountLateSeconds: (time.Duration(e.Late.DelayMillis) * time.Millisecond).Seconds(),
		}
		for _, topic := range e.Topics {
			if e.Rebuildable && slices.Contains(k.start.Rebuildable, topic) {
				d.Rebuild = append(d.Rebuild, topic)
			}
		}
		if k.mayReload(e) {
			d.Reload = e.Source
		}
		s.Damage = append(s.Damage, d)
	}
	s.Totals = sum
	k.fillRates(s)

	k.mu.Lock()
	defer k.mu.Unlock()
	for q, count := range sum.SetAside() {
		if cleared, isRead := k.mu.cleared[q]; isRead && count > cleared {
			s.Redrivable = append(s.Redrivable, jobstatus.Redrivable{Sink: q.Sink, Count: count - cleared})
		}
	}
	slices.SortFunc(s.Redrivable, func(a, b jobstatus.Redrivable) int { return cmp.Compare(a.Sink, b.Sink) })
}

// mayReload reports whether e is a loss of a table's input, which a new snapshot can make up for.
func (k *Keeper) mayReload(e damage.Entry) bool {
	isTable := func(s topology.SourceNode) bool { return s.Name == e.Source && s.Shape.Table }
	isRebuildable := func(topic string) bool { return slices.Contains(k.start.Rebuildable, topic) }
	return !e.Rebuildable && slices.ContainsFunc(k.settings.Graph.Sources, isTable) &&
		slices.ContainsFunc(e.Topics, isRebuildable)
}

// Watch follows the notes of weir acknowledge and weir dlq redrive until ctx ends. It ignores the
// errors of the store, because those also fail the checkpoints, which report them.
func (k *Keeper) Watch(ctx context.Context) {
	for err := error(nil); err == nil; err = sleep.For(ctx, pollInterval) {
		list, sum := k.present()
		for _, e := range list {
			k.readAcknowledgement(ctx, e)
		}
		for q := range sum.SetAside() {
			k.readRedrives(ctx, q)
		}
		k.acknowledgeRates(ctx)
	}
}

func (k *Keeper) isAcknowledged(ctx context.Context, id string) bool {
	note, _ := k.catalog.Notes(damage.Acknowledgements).Get(ctx, id)
	return note != ""
}

func (k *Keeper) readAcknowledgement(ctx context.Context, e damage.Entry) {
	if !k.isAcknowledged(ctx, e.ID) {
		return
	}

	count, err := k.acknowledgedCount(ctx, e)
	if err != nil {
		return
	}

	k.settings.Logger.Info("damage to the results was acknowledged", "id", e.ID, "damage", e.Text)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.damage = k.mu.damage.Acknowledge(e.ID, count)
}

// acknowledgedCount returns how many late records the acknowledgement of e covers. Without a note
// on that, it covers all that e has.
func (k *Keeper) acknowledgedCount(ctx context.Context, e damage.Entry) (int64, error) {
	note, err := k.catalog.Notes(damage.AcknowledgedCounts).Get(ctx, e.ID)
	if err != nil || note == "" {
		return e.Late.Count, err
	}
	return strconv.ParseInt(note, 10, 64)
}

func (k *Keeper) readRedrives(ctx context.Context, q totals.Queue) {
	cleared, err := q.Cleared(ctx, k.catalog.Notes(totals.Redrives))
	if err != nil {
		return
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	k.mu.cleared[q] = cleared
}
