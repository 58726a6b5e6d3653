package topology

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/explain"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inflight"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
	"github.com/weirstream/weir/topology/internal/compile/migrate/waiting"
	"github.com/weirstream/weir/topology/internal/compile/migration"
)

// When a job restarts with a changed pipeline, Compare matches the graph in its checkpoint, the
// blueprint, with the new one. The result has a transition for each operator, which says whether
// its state is kept, converted or lost. The other functions of this file apply the transitions to a
// plan, or derive warnings from them. internal/compile/migrate has the rules.

// Change describes the effect of a pipeline change on an operator, or on one field of its state.
type Change = decision.Change

// Transition describes how the state of one operator carries over to a changed pipeline.
type Transition = decision.Transition

// Converter turns the stored state of one operator into the state of the current pipeline. It
// migrates values, and moves entries to another number of key groups. One goroutine uses it.
type Converter = convert.Converter

// Rewrites reports whether the stored entries of t must pass through a Converter even if the number
// of key groups stays the same.
func Rewrites(t *Transition) bool { return convert.Rewrites(t) }

// NewConverter returns the converter of the stored entries of t. from and to are the stored and the
// new number of key groups. stored is the time of the checkpoint, and now is the current time.
func NewConverter(t *Transition, from, to int, stored, now time.Time) *Converter {
	return convert.New(t, from, to, stored, now)
}

// MigrationError means that a stored value cannot be migrated.
type MigrationError = migration.Error

// StoredWatermarks returns the watermark of each source with event time in a checkpoint, which is the
// lowest of its topics and partitions.
func StoredWatermarks(positions []record.Position) map[string]int64 {
	return setup.StoredWatermarks(positions)
}

// AfterKafkaTime is a marker that StartingWatermarks returns instead of a time. It is for a source
// that gains event time while operators have stored its Kafka timestamps. The clock of that source
// continues from those timestamps.
const AfterKafkaTime = setup.AfterKafkaTime

// StartingWatermarks returns the first watermark for each source of b that has no watermark in the
// stored positions. Such a source may feed an operator that continues with its state. That operator
// may have closed windows up to the watermark of any source that fed it before, so the source
// starts at the highest of those. A source that feeds only new operators is left out: it starts as
// in a new job. A source that loses its event time and feeds an operator with a TTL starts at
// record.NoTime. The result is never nil.
func StartingWatermarks(b *Blueprint, transitions []Transition, positions []record.Position) map[string]int64 {
	return setup.StartingWatermarks(b, transitions, positions)
}

// Compare returns a Transition for each operator of now, followed by those for removed operators.
// sameKeys reports whether the user has declared that an operator's new key expression yields the
// same keys.
//
// Expressions and durations are compared by meaning.
func Compare(before, now *Blueprint, sameKeys func(operator string) bool) []Transition {
	return migrate.Compare(before, now, sameKeys)
}

// LateHistory returns a change for each source whose earlier records will be late, because the source
// or one of its topics is new and starts with a watermark. before and positions are those of the
// checkpoint, and transitions is the result of Compare. No state is lost by these changes.
func (g *Graph) LateHistory(
	before *Blueprint, transitions []Transition, positions []record.Position,
) (changes []Change) {
	return explain.LateHistory(g.inner(), before, transitions, positions)
}

// MovedReaderError means that an edit makes a reader miss or repeat the records that wait in an
// operator.
type MovedReaderError = convert.MovedReaderError

// RefuseUsualWaiting returns the MovedReaderError with which a restore fails if records wait in the
// step of t. It returns nil if no reader is moved around that step, or if records seldom wait there.
func RefuseUsualWaiting(t *Transition) error { return convert.RefuseUsualWaiting(t) }

// MatchInFlight returns a function that finds where stored in-flight records go after an edit. A
// checkpoint files them under a destination, such as "operator total by shop (price int)". The
// function returns the name of that destination in p, which differs if the key is now spelled in
// another way. It also reports whether p would misread the records. The argument is the blueprint
// of the checkpoint.
func (p *Plan) MatchInFlight(before *Blueprint) func(stored string) (name string, misreads bool) {
	return inflight.Match(p.inner(), before)
}

// KeepKeyForms makes each operator that continues with stored state encode its keys in the key form
// of that state, so that it finds its stored entries. It must be called before any step is built.
func (p *Plan) KeepKeyForms(transitions []Transition) {
	setup.KeepKeyForms(p.inner().KeyRules(), transitions)
}

// KeepLacking records in the blueprint of p which fields the stored rows lack. If an edit adds the
// column note and nothing reads it, the stored rows get null there without the user's consent. A
// later edit that reads note must know that. holds reports whether a stored step may have entries.
func (p *Plan) KeepLacking(transitions []Transition, holds func(step string) bool) {
	p.inner().SetLacking(setup.LackingAfter(transitions, holds))
}

// KeyFormNotes returns a note for each operator that keeps key form 0, where that encoding may
// matter. No state is lost by them.
func (g *Graph) KeyFormNotes(transitions []Transition) []Change {
	return explain.KeyFormNotes(g.inner(), transitions)
}

// RemovedArrivalSteps returns the sorting steps (NAME.order) that the edit removes, and that passed
// their records on as they arrived. Such steps normally store nothing. before is the old blueprint,
// and now is the new one.
func RemovedArrivalSteps(before, now *Blueprint) []string {
	return waiting.RemovedArrivalSteps(before, now)
}

// LosesQueue reports whether t gives up a sorting step (NAME.order) that is removed, or whose
// waiting records are encoded for a topic that its sink no longer writes. Such a step stores only
// waiting records, so the loss needs no consent if it is empty.
func LosesQueue(t *Transition) bool { return waiting.LosesQueue(t) }

// Forwards reports whether records that wait in the stored state of t must be sent on to another
// step or topic. They become in-flight records; see [Plan.Forward].
func Forwards(t *Transition) bool { return t.Actions.Forwards() }

// Forward turns the records that wait in the stored state of t into in-flight records, if
// [Forwards] reports true. It calls emit with those records and their target, oldest first. They
// are valid during that call. walk visits the entries of a stored step, and inFlight the stored
// in-flight records. dir is for a temporary file, and may be "". rejected counts the records that
// went to on_error. Call [Plan.ChooseFeatures] first.
func (p *Plan) Forward(
	t *Transition, now time.Time, dir string, walk convert.Walk, inFlight inflight.Walk,
	emit func(Target, []record.Record) error,
) (rejected int, _ error) {
	return inflight.Forward(p.inner(), t, now, dir, walk, inFlight, emit)
}

// FormerRows are the records that wait in one step for a topic which the pipeline no longer writes.
type FormerRows = action.FormerRows

// FormerRows returns the steps in list whose records wait for a topic that the pipeline no longer
// writes. Before Forward, discard the records of each, or pass its topic to SetFormerOutputs.
func (p *Plan) FormerRows(list []Transition) []*FormerRows {
	return migrate.FormerRowsIn(p.inner(), list)
}

// SetFormerOutputs gives p an output for each topic that only the records of [Plan.FormerRows]
// still need. written has the partition count of each. The attempt writes all those records before
// its first checkpoint.
func (p *Plan) SetFormerOutputs(written Partitions) { p.inner().SetFormerOutputs(written) }

// ForwardedChannel returns the channel for the records that Forward gives to a target. No subtask
// has received them, so they must be processed after the stored in-flight records, which are older.
// The caller must therefore list their files after those of the stored records.
func (p *Plan) ForwardedChannel(to Target) record.Channel {
	return record.Channel{To: -1, Into: p.Destinations([]Target{to})}
}
