package offline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/formats/keywiring"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// checkpoint is a copy of a job's state.
type checkpoint struct {
	// starting has the initial watermark of each source that an edit has added. It is set by
	// restore.
	starting map[string]int64
	// transitions tell what becomes of the stored state under the new plan. They are set by
	// restore.
	transitions []topology.Transition
	// blueprint is the plan in its stored form, so that a restore decodes it as a real one does.
	blueprint string
	groups    int
	taken     time.Time
	positions []record.Position
	// states holds the entries of each operator.
	states   map[string][]verb.Entry
	inFlight []InFlight
	// reports counts the subtasks that have acknowledged the checkpoint.
	reports int
	// behind is true if input before the positions may still have results in a later checkpoint.
	// asksToSettle is true if a subtask wants the sources to pause at the next one. Both come from
	// the task.Report of any subtask.
	behind, asksToSettle bool
	// needsInput is task.Report.NeedsInput of any subtask. It cancels asksToSettle.
	needsInput bool
	// moving is true if an in-flight record goes on by itself; see task.Report.Moving.
	moving bool
	// handles are the state handles that the subtasks have reported.
	handles []record.StateHandle
}

// InFlight holds the records of one channel that an unaligned barrier has overtaken, in the format
// of a real checkpoint.
type InFlight struct {
	Handle record.InFlight
	File   []byte
}

func newCheckpoint(plan *topology.Plan, now time.Time) *checkpoint {
	return &checkpoint{groups: plan.Groups, taken: now, states: map[string][]verb.Entry{}}
}

// hasFile reports whether c refers to the in-flight records with the given record.InFlight.Subtask.
func (c *checkpoint) hasFile(number int) bool {
	return slices.ContainsFunc(c.inFlight, func(f InFlight) bool { return f.Handle.Subtask == number })
}

// encodeInFlight returns the records that a barrier has overtaken at a subtask, in one file for each
// channel.
func encodeInFlight(plan *topology.Plan, subtask int, overtaken []task.Overtaken) (files []InFlight, _ error) {
	for _, o := range overtaken {
		file, err := exchange.AppendRecords(nil, 0, o.Records)
		if err != nil {
			return nil, err
		}
		channel := record.Channel{From: o.From, To: o.To, Into: plan.DestinationsOf(o.Targets, o.Records)}
		files = append(files, InFlight{
			record.InFlight{Subtask: subtask, Subtasks: plan.Subtasks, Channels: []record.Channel{channel}}, file,
		})
	}
	return files, nil
}

// replay passes the in-flight records to a task.Replay, which distributes them to the new subtasks.
func (c *checkpoint) replay(to *task.Replay) error {
	for _, f := range c.inFlight {
		err := exchange.ReadRecords(f.File, func(_ uint32, b *record.Batch) error {
			return to.AddOrSpill(&f.Handle, f.Handle.Channels[0], b.Records, "")
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// storedPlan returns the plan in its stored form, or nil for a nil c.
func (c *checkpoint) storedPlan() []byte {
	if c == nil {
		return nil
	}
	return []byte(c.blueprint)
}

// restore returns a copy of c whose state and in-flight records fit plan, which may be that of an
// edited pipeline. A nil c stands for a job that starts empty.
//
// restore compares the stored plan with the new one, as a real restore does. That gives a
// transition for each step, which says how its state is converted. restore also prepares plan for
// those transitions, for example with the recomputation that they need. It fails if state would be
// lost or nulls would be read, unless o allows that.
func (c *checkpoint) restore(plan *topology.Plan, now time.Time, o *Options) (*checkpoint, error) {
	if c == nil {
		return new(checkpoint), nil
	}
	before, err := topology.ParseBlueprint([]byte(c.blueprint))
	if err != nil {
		return nil, err
	}
	if err := keywiring.Check(c.storedPlan(), []byte(plan.Blueprint().Text()), nil); err != nil {
		return nil, err
	}
	before.NoteClocks(c.positions)
	for _, f := range c.inFlight {
		before.NoteInFlight(f.Handle)
	}
	before.Unconverted, before.Dropping = o.Unconverted, o.Dropping
	next := *c
	next.states = map[string][]verb.Entry{}
	transitions := topology.Compare(before, plan.Blueprint(), func(string) bool { return false })
	next.transitions, next.inFlight = transitions, slices.Clone(c.inFlight)
	for i, f := range c.inFlight {
		next.inFlight[i].Handle = topology.BackfillInFlight(transitions, []record.InFlight{f.Handle})[0]
	}
	topology.PrepareForInFlight(plan, transitions)
	if err := errors.Join(next.regroupRows(plan), next.checkInFlight(before, plan),
		plan.SetBackfill(topology.BackfillOf(transitions))); err != nil {
		return nil, err
	}
	// Note in the plan which columns the stored rows lack, for a later edit that reads them.
	holds := func(step string) bool { return len(c.states[step]) > 0 }
	plan.KeepLacking(transitions, holds)
	next.starting = topology.StartingWatermarks(plan.Blueprint(), transitions, c.positions)
	copies := topology.NewLookupCopies(plan, before)
	for _, t := range transitions {
		// A removed step that stores only waiting records loses nothing if none is waiting.
		drained := topology.LosesQueue(&t) && len(c.states[topology.StoredAs(&t)]) == 0
		if losses := t.Losses(); len(losses) > 0 && !o.DropState && !drained {
			return nil, fmt.Errorf("the pipeline would lose state: %v", losses[0])
		}
		// Nor does an added aggregate lack any record if the step is empty.
		nulls := slices.DeleteFunc(t.Nulls(), func(n topology.Change) bool {
			return n.Partial && !topology.HasEntries(&t, holds)
		})
		if len(nulls) > 0 && !o.AcceptNulls {
			return nil, fmt.Errorf("the pipeline would read nulls: %v", nulls[0])
		}
		if t.Empty {
			continue
		}
		converter := topology.NewConverter(&t, c.groups, plan.Groups, c.taken, now)
		if next.states[t.To], err = c.convert(&t, converter, copies); err != nil {
			return nil, err
		}
	}
	return &next, nil
}

// forward handles the records that wait in the state of a step and must go to another step or topic
// after an edit. It adds them to c as in-flight records. stored is the checkpoint that has them,
// and c is the result of stored.restore. If their topic is one that the pipeline no longer writes,
// forward gives plan an output for it.
func (c *checkpoint) forward(stored *checkpoint, plan *topology.Plan, now time.Time, counts topology.Partitions) error {
	former := topology.Partitions{}
	for _, rows := range plan.FormerRows(c.transitions) {
		former[rows.Topic] = max(counts[rows.Topic], 1)
	}
	plan.SetFormerOutputs(former)

	add := func(to topology.Target, records []record.Record) error {
		file, err := exchange.AppendRecords(nil, 0, records)
		handle := record.InFlight{Channels: []record.Channel{plan.ForwardedChannel(to)}}
		c.inFlight = append(c.inFlight, InFlight{handle, file})
		return err
	}
	for _, t := range c.transitions {
		if !topology.Forwards(&t) {
			continue
		}
		if _, err := plan.Forward(&t, now, "", stored.walk, stored.walkInFlight, add); err != nil {
			return err
		}
	}
	return nil
}

// checkInFlight returns an error if the plan has no place for an in-flight record. If an edit has
// renamed the step that the records enter, it also updates that name in c.inFlight.
func (c *checkpoint) checkInFlight(before *topology.Blueprint, plan *topology.Plan) error {
	if len(c.inFlight) > 0 && (c.groups != plan.Groups || !slices.Equal(before.Sources, plan.Blueprint().Sources)) {
		return errors.New("a checkpoint with in-flight records needs the same sources and the same number of key groups")
	}
	match := plan.MatchInFlight(before)
	for i := range c.inFlight {
		channel := c.inFlight[i].Handle.Channels[0]
		channel.Into = slices.Clone(channel.Into)
		c.inFlight[i].Handle.Channels = []record.Channel{channel}
		for n, name := range channel.Into {
			renamed, misreads := match(name)
			// A destination is the part of the plan that the records enter. Its name includes the
			// key and the fields that it expects, so a plan with the same name can take the
			// records.
			if _, ok := plan.Destination(name); ok && renamed == name {
				continue
			}
			channel.Into[n] = renamed
			if _, ok := plan.Destination(renamed); !ok || misreads {
				return fmt.Errorf("the checkpoint holds in-flight records for a part of the pipeline that has changed: %s", name)
			}
		}
	}
	return nil
}

// convert returns the stored entries of a step in the form that the transition t gives them. copies
// distributes the table of a lookup that each subtask stores in full.
func (c *checkpoint) convert(
	t *topology.Transition, converter *topology.Converter, copies *topology.LookupCopies,
) ([]verb.Entry, error) {
	var converted []verb.Entry
	emit := func(e verb.Entry) error {
		converted = append(converted, verb.Entry{
			Table: e.Table, Group: e.Group, Key: bytes.Clone(e.Key), Value: bytes.Clone(e.Value),
		})
		return nil
	}

	err := topology.ConvertAll(t, converter, c.walk, copies.Place(t, emit))
	return converted, err
}

// walk visits the entries of a step in the order of their tables, key groups and keys.
func (c *checkpoint) walk(step string, visit func(verb.Entry) error) error {
	asStored := func(a, b verb.Entry) int {
		return cmp.Or(strings.Compare(a.Table, b.Table), cmp.Compare(a.Group, b.Group), bytes.Compare(a.Key, b.Key))
	}
	for _, e := range slices.SortedStableFunc(slices.Values(c.states[step]), asStored) {
		if err := visit(e); err != nil {
			return err
		}
	}
	return nil
}

// walkInFlight visits the in-flight records of the wanted channels. The second argument of visit is
// true if the receiver has stored the record, and false if its sender has.
func (c *checkpoint) walkInFlight(wanted func(record.Channel) bool, visit func(record.Record, bool) error) error {
	for _, f := range c.inFlight {
		channel := f.Handle.Channels[0]
		if !wanted(channel) {
			continue
		}
		err := exchange.ReadRecords(f.File, func(_ uint32, b *record.Batch) (err error) {
			for i := 0; i < len(b.Records) && err == nil; i++ {
				err = visit(b.Records[i], channel.To == f.Handle.Subtask)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// State returns the entries of each operator in the last checkpoint.
func (j *Job) State() map[string][]verb.Entry {
	if j.last == nil {
		return nil
	}
	return j.last.states
}

// state implements task.State for one operator in one subtask.
type state struct {
	attempt  *attempt
	operator string
	tables   map[string]*memstate.Table
}

// newState returns the state of an operator in a subtask, with the entries of the key groups that
// the subtask owns.
func newState(a *attempt, operator string, subtask int, from *checkpoint) *state {
	s := &state{attempt: a, operator: operator, tables: map[string]*memstate.Table{}}
	for _, e := range from.states[operator] {
		if int(a.plan.Owners[e.Group]) == subtask {
			s.table(e.Table).Entries[memstate.Key{Group: e.Group, Key: string(e.Key)}] = append([]byte{}, e.Value...)
		}
	}
	return s
}

func (s *state) table(name string) *memstate.Table {
	if s.tables[name] == nil {
		s.tables[name] = memstate.NewTable()
	}
	return s.tables[name]
}

func (s *state) Table(name string) (verb.Table, error) { return s.table(name), nil }
func (*state) Tidy() error                             { return nil }
func (*state) Refill() (bool, error)                   { return false, nil }
func (s *state) Full() bool                            { return s.attempt.full }
func (s *state) Stalls() bool                          { return s.attempt.stalls }
func (*state) Filling() bool                           { return false }

// Freeze copies the state into the open checkpoint. A finite job is never restored, so it skips the
// copy.
func (s *state) Freeze(record.CheckpointID) task.Snapshot {
	states := s.attempt.open.states
	for _, name := range slices.Sorted(maps.Keys(s.tables)) {
		if s.attempt.job.finite {
			s.tables[name].EndPeriod()
			continue
		}
		entries := s.tables[name].Snapshot()
		for _, k := range slices.SortedFunc(maps.Keys(entries), memstate.Key.Compare) {
			states[s.operator] = append(states[s.operator], verb.Entry{
				Table: name, Group: k.Group, Key: []byte(k.Key), Value: entries[k],
			})
		}
	}
	return s
}

// Persist implements task.Snapshot.
func (*state) Persist(context.Context) (record.StateHandle, error) { return record.StateHandle{}, nil }
