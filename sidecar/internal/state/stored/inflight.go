package stored

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// A checkpoint may hold records that were on their way between two steps. Each has a destination,
// the step that it goes to. After an edit, that step may be gone or may expect another form. This
// file finds such records. They are replaced by their input records if possible (reread.go).
// Otherwise the start is refused, unless the user accepts their loss.

// InFlight is the in-flight records of a checkpoint or savepoint.
type InFlight struct {
	// Moved is true if --seek moves a source, whose offsets may then name other records.
	Moved bool
	// From is the checkpoint or savepoint, and Files are the handles of its in-flight files.
	From  State
	Files []record.InFlight
	// Content reads one of the files.
	Content func(context.Context, record.Blob) ([]byte, error)
	// Transitions tells what becomes of each operator of From.
	Transitions []topology.Transition
}

func inFlightOf(from State) []record.InFlight {
	if s, ok := from.(interface{ inFlight() []record.InFlight }); ok {
		return s.inFlight()
	}
	return nil
}

func (c Checkpoint) inFlight() []record.InFlight { return c.InFlight }
func (s Savepoint) inFlight() []record.InFlight  { return s.InFlight }

// InFlightRecords returns the in-flight records of the checkpoint. InFlight.Check replaces elements
// of Files, so that slice is a copy of the one in the manifest.
func (c Checkpoint) InFlightRecords(catalog *checkpoint.Catalog, list []topology.Transition) InFlight {
	return InFlight{From: c, Files: slices.Clone(c.InFlight), Content: catalog.Content, Transitions: list}
}

// InFlightRecords returns the in-flight records of the savepoint. Files is not a copy, so
// InFlight.Check changes s.InFlight. The restore relies on that when it later copies those files.
func (s Savepoint) InFlightRecords(list []topology.Transition) InFlight {
	return InFlight{From: s, Files: s.InFlight, Content: s.Content, Transitions: list}
}

// CheckGroups returns a *failure.SavepointError if the savepoint has in-flight records and its key
// groups do not fit the partition count of an output topic. Those records cannot move to other key
// groups: a sink's partitioner or key format may have chosen the group, so the key does not tell it.
func (s Savepoint) CheckGroups(g *topology.Graph, partitions topology.Partitions) error {
	if len(s.InFlight) == 0 {
		return nil
	}
	_, outputs := g.Topics()
	for _, topic := range outputs {
		if n := partitions[topic]; n > 0 && s.Groups%n != 0 {
			return &failure.SavepointError{Savepoint: s.Name, Cause: fmt.Errorf(
				"its in-flight records tie it to %d key groups, which cannot be spread over the %d partitions of "+
					"the output topic %s; "+
					"give the topic a partition count that divides %d, or use a savepoint without in-flight records",
				s.Groups, n, topic, s.Groups)}
		}
	}
	return nil
}

// Check fits the in-flight records to the plan of an edited pipeline, and changes f.Files to match.
// It renames each destination that would misread its records, so that the plan has no place for
// them. It removes a destination if a recomputation replaces its records, or if their input records
// can be read again from Kafka. The result has those input records.
//
// If records remain for which the plan has no place, Check returns a *failure.InFlightError, unless
// the settings accept their loss.
//
// The order of the work matters. BackfillInFlight removes the destinations that a recomputation
// replaces, and copies the channels, which the later calls change in place. PrepareForInFlight gives
// the plan its star joins, on which its destinations depend. Only after detachStale has renamed the
// misreading destinations can detachRereadable tell which records have no place.
func (f InFlight) Check(ctx context.Context, s *settings.Settings, plan *topology.Plan) (Originals, error) {
	before, err := topology.ParseBlueprint(f.From.Blueprint())
	if err != nil {
		return Originals{}, err
	}
	copy(f.Files, topology.BackfillInFlight(f.Transitions, f.Files))
	topology.PrepareForInFlight(plan, f.Transitions)
	f.detachStale(plan, before)
	rules := plan.Rereading(before, f.Transitions)
	claimed, obstacle, err := f.detachRereadable(ctx, plan, rules)
	if err != nil {
		return Originals{}, err
	}
	// Record in the plan the floors: the offsets below which a later edit must not read input
	// again. After --seek, or --accept-loss for anything but in-flight records, the job may
	// continue in a topic that was recreated or truncated, in which the stored offsets belong to
	// other records. rules is nil if the stored plan has no source that can be read again.
	if rules != nil {
		named := consent.Mentioned(s.AcceptLoss)
		skips := slices.ContainsFunc(named, func(name string) bool { return name != failure.InFlight })
		rules.KeepFloors(f.destinations(), f.From.Offsets(), skips || f.Moved)
	}

	e := &failure.InFlightError{Obstacle: obstacle}
	if saved, ok := f.From.(Savepoint); ok {
		e.Savepoint = saved.Name
	}
	reader := originalReader{plan: plan, positions: f.From.Offsets(), refusal: e}
	if err := reader.read(ctx, s.Kafka, claimed); err != nil {
		return Originals{}, err
	}
	if err := f.addUnplaced(ctx, e, plan); err != nil || len(e.Gone) == 0 {
		return reader.Originals, err
	}

	slices.Sort(e.Gone)
	e.Gone, e.Edit = slices.Compact(e.Gone), EditOf(s, f.From)
	if !s.AcceptsLoss(e.Loss()) {
		return Originals{}, e
	}
	s.Logger.Warn("dropping in-flight records because of --accept-loss", "gone", e.Gone, "records", e.Records,
		"from", f.From.String())
	reader.Dropped = int64(e.Records)
	return reader.Originals, nil
}

// addUnplaced adds the records whose destination or source the plan lacks to e.
func (f InFlight) addUnplaced(ctx context.Context, e *failure.InFlightError, plan *topology.Plan) error {
	for i := range f.Files {
		h := &f.Files[i]
		counted := make([]bool, len(h.Channels))
		for n, c := range h.Channels {
			for _, name := range c.Into {
				if _, ok := plan.Destination(name); !ok {
					e.Gone, counted[n] = append(e.Gone, name), true
				}
			}
			if counted[n] {
				e.Records += c.Records
			}
		}
		if err := f.addRemovedSources(ctx, e, plan, h, counted); err != nil {
			return err
		}
	}
	return nil
}

// addRemovedSources adds to e the records of h whose source the plan lacks. h.Sources lists every
// source of the job that wrote it, so the file must be read to learn whether a removed source has
// any records in it. counted marks the channels that e.Records already includes.
func (f InFlight) addRemovedSources(
	ctx context.Context, e *failure.InFlightError, plan *topology.Plan, h *record.InFlight, counted []bool,
) error {
	removed := map[int]string{}
	for i, name := range h.Sources {
		if plans.SourceIndex(plan, name) < 0 {
			removed[i] = "source " + name
		}
	}
	if len(removed) == 0 {
		return nil
	}
	return f.read(ctx, h, func(channel int, r *record.Record) {
		name, ok := removed[int(r.Source)]
		if ok && !slices.Contains(e.Gone, name) {
			e.Gone = append(e.Gone, name)
		}
		if ok && !counted[channel] {
			e.Records++
		}
	})
}

// detachStale renames each destination whose in-flight records the pipeline would misread. No step
// of the plan has the new name, so neither Check nor the workers that restore f.Files find a place
// for those records. A destination whose key is only spelled in another way gets the name that it
// has in the plan.
func (f InFlight) detachStale(plan *topology.Plan, before *topology.Blueprint) {
	match, renamed := plan.MatchInFlight(before), map[string]string{}
	for _, h := range f.Files {
		for _, c := range h.Channels {
			for i, name := range c.Into {
				if renamed[name] == "" {
					var misreads bool
					if renamed[name], misreads = match(name); misreads {
						renamed[name] = topology.FormerPrefix + name
					}
				}
				c.Into[i] = renamed[name]
			}
		}
	}
}
