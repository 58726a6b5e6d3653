package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file tells a user what a start would do with stored state: which operators are kept,
// converted or dropped, and what would make the start fail. It changes nothing.

// Comparison is the state compatibility of a pipeline with a checkpoint or savepoint.
type Comparison struct {
	// Against names the checkpoint or savepoint.
	Against string            `json:"against"`
	Changes []topology.Change `json:"changes"`
	// Conversion announces that the state is that of an earlier plan version. It is empty otherwise.
	Conversion string `json:"conversion,omitempty"`
	// Netted names the sinks that begin to write net changes.
	Netted []string `json:"netted,omitempty"`
	// Unmerged lists the topics for which the job would merge no changes, although its plan could.
	Unmerged []jobstatus.Unmerged `json:"unmerged,omitempty"`
	// Rebuild is the ID of the rebuild that is requested for the pipeline. Changes is then empty.
	Rebuild string `json:"rebuild,omitempty"`
	// Assumptions lists what a comparison with a pipeline file takes for granted.
	Assumptions []string `json:"assumptions,omitempty"`
	// Ignored has a sentence for each flag that is for another edit.
	Ignored []string `json:"ignored_flags,omitempty"`
	// Refusals are the errors that would prevent a start.
	Refusals []error `json:"-"`
	// Names translates the steps in Changes to the names in the SQL script, for the CLI's output.
	Names *scriptnames.Names `json:"-"`
}

// ErrAgainst means that the target of a comparison is invalid.
var ErrAgainst = errors.New("expected checkpoint (the last committed one) or savepoint:NAME")

// CompareSavepoint compares the pipeline with a savepoint. It contacts the brokers only if the
// pipeline cannot use some in-flight records, whose input records must then be read again.
func CompareSavepoint(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, name string,
) (*Comparison, error) {
	saved, err := OpenSavepoint(ctx, s, catalog, name)
	if err != nil {
		return nil, err
	}
	c, err := compareSavepoint(ctx, &s, stored.Savepoint{Saved: saved}, stored.CursorTransitions(&s, saved.Cursors))
	if err != nil {
		return c, err
	}
	c.refuse(stored.CheckWaits(&s, stored.Savepoint{Saved: saved}))
	// The store of a new job, which starts from the savepoint of another, may not exist yet.
	if saved.Job != s.Job {
		return c, nil
	}
	return c, c.compareStarts(ctx, &s, catalog, saved.Positions)
}

// CompareLast compares the pipeline with a checkpoint as CompareUpgrade does. It also checks the
// records that were in flight at the checkpoint.
func CompareLast(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, last *checkpoint.Manifest,
) (*Comparison, error) {
	from := stored.Checkpoint{Manifest: last}
	s = *stored.Continuing(&s, from)
	c, list, err := compareUpgrade(ctx, &s, catalog, from)
	if err != nil {
		return nil, err
	}
	return c, c.checkInFlight(ctx, &s, from.InFlightRecords(catalog, list), last.Outputs)
}

// CompareUpgrade compares the pipeline with a checkpoint. Unlike CompareCheckpoint, it also checks
// the stored entries, and warns if the start of a source has changed.
func CompareUpgrade(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (*Comparison, error) {
	from := stored.Checkpoint{Manifest: m}
	c, _, err := compareUpgrade(ctx, stored.Continuing(s, from), catalog, from)
	return c, err
}

// compareUpgrade does the work of CompareUpgrade, and also returns the transitions. s must be a
// result of stored.Continuing, which chooses the variant of the job graph, such as the join order,
// that fits the stored state.
func compareUpgrade(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, from stored.Checkpoint,
) (*Comparison, []topology.Transition, error) {
	from, list, err := from.Compare(ctx, s, stored.WalkCheckpoint(from, s, catalog))
	if err != nil {
		return nil, nil, err
	}

	sinks := stored.SinkCheck{Settings: s, Catalog: catalog, Last: from.Manifest}
	ofSinks, err := sinks.Edit(ctx, from.Cursors, list)
	if err != nil {
		return nil, nil, err
	}

	c := compare(s, from, list, ofSinks)
	c.refuse(stored.CheckWaits(s, from))
	c.Unmerged = unmergedAfter(s, from.Manifest, list)
	if err := c.tryEntries(ctx, s, stored.CheckpointEntries(from, s, catalog), list); err != nil {
		return nil, nil, err
	}
	return c, list, c.compareStarts(ctx, s, catalog, from.Positions)
}

// unmergedAfter tells where a job that continues from m would merge no changes.
func unmergedAfter(s *settings.Settings, m *checkpoint.Manifest, list []topology.Transition) []jobstatus.Unmerged {
	plan, err := inputs.StoredPlan(s, m.Positions, 1, m.Outputs...)
	if err != nil {
		return nil // a start reports the error
	}

	start := repair.Start{Savepoint: m.Savepoint, Repair: repair.Orders{}.Next(m.Repair), Transitions: list}
	return plans.Unmerged(plan, plans.MergeObstacles{
		AtLeastOnce: !s.ExactlyOnce(), Alignment: s.Alignment(), Inherited: repair.InheritedAfter(plan, m, start),
	})
}

// tryEntries runs the conversions in list on the stored entries, and discards the results. An entry
// that a conversion rejects adds a refusal. Any other failure adds a warning. It reads nothing if
// the start is refused already.
func (c *Comparison) tryEntries(
	ctx context.Context, s *settings.Settings, entries stored.Entries, list []topology.Transition,
) error {
	if len(c.Refusals) > 0 {
		return nil
	}

	for _, obstacle := range entries.Try(ctx, s, list) {
		change := topology.Change{Operator: obstacle.Operator, Fate: verb.Incompatible, Reason: obstacle.Err.Error()}
		if obstacle.Refused {
			c.refuse(obstacle.Err)
		} else {
			change.Fate, change.Warning = verb.Migrated, true
			change.Reason = "the start may be refused: " + change.Reason
		}
		c.Changes = append(c.Changes, change)
	}
	return context.Cause(ctx)
}

// compareStarts adds a warning for each source whose option start was edited, although the source
// continues from positions. The edit has no effect on such a source.
func (c *Comparison) compareStarts(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, positions []record.Position,
) error {
	before, err := inputs.ReadStarts(ctx, catalog)
	if err != nil {
		return err
	}
	c.Changes = append(c.Changes, before.Ignored(s.Graph, positions)...)
	return nil
}

// CompareCheckpoint compares the pipeline with a checkpoint. It reads no entries, and assumes that
// records wait in each step that has entries and waits for the watermark.
func CompareCheckpoint(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (*Comparison, error) {
	from := stored.Checkpoint{Manifest: m}
	s = stored.Continuing(s, from)
	list, err := stored.Transitions(s, from)
	if err != nil {
		return nil, err
	}
	ofSinks, err := stored.SinkCheck{Settings: s, Catalog: catalog, Last: m}.Edit(ctx, m.Cursors, list)
	if err != nil {
		return nil, err
	}

	c := compare(s, from, list, ofSinks)
	c.refuse(stored.CheckAssumedWaiting(s, from, list))
	return c, nil
}

// CompareRollback compares the pipeline with a savepoint that replaces last, the last committed
// checkpoint.
func CompareRollback(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, saved *checkpoint.Saved,
	last *checkpoint.Manifest,
) (*Comparison, error) {
	sinks := stored.SinkCheck{Settings: s, Catalog: catalog, Last: last}
	ofSinks, err := sinks.Deliveries(ctx, stored.MergeCursors(last.Cursors, saved.Cursors))
	if err != nil {
		return nil, err
	}
	c, err := compareSavepoint(ctx, s, stored.Savepoint{Saved: saved}, ofSinks)
	if err != nil {
		return c, err
	}
	if refusal := seek.CheckRollback(saved.Savepoint, last); refusal != nil {
		c.refuse(refusal)
	}
	return c, nil
}

// compareSavepoint compares the pipeline with a savepoint, and always checks its in-flight records.
// A running job can replace a checkpoint by one without such records, but a savepoint never changes.
func compareSavepoint(
	ctx context.Context, s *settings.Settings, from stored.Savepoint, ofSinks []topology.Transition,
) (*Comparison, error) {
	s = stored.Continuing(s, from)
	list, err := stored.Transitions(s, from)
	if err != nil {
		return nil, err
	}

	c := compare(s, from, list, ofSinks)
	if err := c.tryEntries(ctx, s, stored.SavepointEntries(from), list); err != nil {
		return c, err
	}
	if err := c.checkInFlight(ctx, s, from.InFlightRecords(list), from.Outputs); err != nil {
		return nil, failure.WrapSavepoint(from.Name, err)
	}
	return c, nil
}

// checkInFlight adds the refusal that a start would give for in-flight records.
func (c *Comparison) checkInFlight(
	ctx context.Context, s *settings.Settings, records stored.InFlight, outputs []checkpoint.Topic,
) error {
	if len(records.Files) == 0 {
		return nil
	}
	plan, err := inputs.StoredPlan(s, records.From.Offsets(), max(s.Subtasks, 1), outputs...)
	if err != nil {
		return err
	}

	// Check modifies the list of files, so it gets a copy.
	own := records
	own.Files = slices.Clone(records.Files)
	_, err = own.Check(ctx, s, plan)
	if errors.As(err, new(*failure.InFlightError)) {
		c.refuse(err)
		return nil
	}
	return err
}

// compare extends compareState by the checks of the sources: added inputs whose earlier records
// would be late, and the source names in the stored positions.
func compare(
	s *settings.Settings, from stored.State, list, ofSinks []topology.Transition,
) *Comparison {
	c := compareState(s, from, list, ofSinks)
	c.Changes = append(c.Changes, stored.LateHistory(s, from, list)...)
	c.refuse(inputs.CheckStoredNames(s, stored.EditOf(s, from), from.Offsets()))
	return c
}

// compareState compares the operators and the sinks, but not the sources. It lists
// the changes of each transition, with notes on older forms of keys and timestamps. It adds the
// refusals that a start would give for lost state and for null values.
func compareState(
	s *settings.Settings, from stored.State, list, ofSinks []topology.Transition,
) *Comparison {
	list = slices.Concat(list, ofSinks)
	c := &Comparison{Against: from.String(), Conversion: conversionOf(from), Names: topology.ComparedNames(s.Graph, list)}
	for _, t := range list {
		c.Changes = append(c.Changes, t.Changes...)
	}
	c.Changes = append(c.Changes, s.Graph.KeyFormNotes(list)...)
	c.Changes = append(c.Changes, topology.MillisNotes(s.Graph)...)
	c.Changes = append(c.Changes, topology.KeyOrderNotes(s.Graph)...)
	c.Netted = topology.NewlyNetted(s.Graph, from.Blueprint())
	c.Ignored = stored.IgnoredFlags(s, from)
	c.refuse(stored.CheckLoss(s, from, list))
	c.refuse(stored.CheckNulls(s, from, list))
	unread, changedKey := topology.CheckKeyFiles(s.Graph, from.Blueprint())
	c.Changes = append(c.Changes, unread...)
	c.refuse(changedKey)
	return c
}

// conversionOf returns the notice that the state has an earlier plan version, or "" if it is
// current.
func conversionOf(from stored.State) string {
	if !stored.IsOutdated(from) {
		return ""
	}
	text := fmt.Sprintf("An earlier release of Weir wrote %s. The start converts it to plan version %d, "+
		"which that release cannot read.", from, topology.PlanVersion)
	// CheckSavepoint fails for a bounded run with event time, which cannot have savepoints.
	if c, ok := from.(stored.Checkpoint); ok && bounded.CheckSavepoint(c.Manifest) == nil {
		text += " The job first pauses for a savepoint as the way back, unless weir upgrade has taken one."
	}
	return text
}

// refuse adds err to the refusals, unless it is nil.
func (c *Comparison) refuse(err error) {
	if err != nil {
		c.Refusals = append(c.Refusals, err)
	}
}
