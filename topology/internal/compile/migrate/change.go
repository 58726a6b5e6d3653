package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Change says what becomes of an operator, or of one field of its state.
type Change struct {
	Operator string    `json:"operator"`
	Field    string    `json:"field,omitempty"`
	Fate     verb.Fate `json:"fate"`
	Reason   string    `json:"reason"`
	// Loses is true if the change discards state.
	Loses bool `json:"loses_state"`
	// Warning is true if records will be late, missed or repeated, although the job starts. A warning
	// with a Field is about the stored entries of the operator.
	Warning bool `json:"warning,omitempty"`
	// Nulls is true if the pipeline reads Field from stored rows that lack it. The start then needs
	// --accept-nulls.
	Nulls bool `json:"reads_nulls,omitempty"`
	// Collateral is true if the operator could continue, and would lose its state only together with a
	// table that another reader cannot continue with.
	Collateral bool `json:"collateral,omitempty"`
	// Unchanged is true if the step is as it was, and Reason has no remark.
	Unchanged bool `json:"unchanged,omitempty"`
	// Stateless is true if the step neither has nor had state.
	Stateless bool `json:"stateless,omitempty"`
	// Column is the expression that Field stands for, if the compiler has generated that name.
	Column string `json:"column,omitempty"`
}

// String formats the change for messages.
func (c Change) String() string {
	name := c.Operator
	if c.Field != "" {
		name += "." + cmp.Or(c.Column, c.Field)
	}
	return fmt.Sprintf("%s: %s, %s", name, c.Fate, c.Reason)
}

// Transition is what becomes of one operator.
type Transition struct {
	// From is the operator's name in the checkpoint, or "" for a new operator. To is its name in
	// the pipeline, or "" for a removed one.
	From, To string
	// Changes has an entry for the operator, and one for each field that is not kept unchanged.
	Changes []Change
	// Migration migrates the state of an aggregate, and is nil if that stays as it is. Converter
	// does the same for every verb.
	Migration func() *aggregate.Migration
	// Empty is true if none of the state can continue, and KeyChanged if the key is the reason.
	Empty, KeyChanged bool
	// Resuming is set for a table that starts empty although its input is not read again. It names the
	// sources and the operators before the table that continue. Under new names, they rebuild the table.
	Resuming []string
	// Remedy, if set, says how to avoid the losses of this operator.
	Remedy string

	// tables are those of the operator in the pipeline. migrate is verb.Comparison.Migrate.
	tables  []verb.TableSpec
	migrate func(stored, now time.Time) verb.Migration
	// inputs has the conversion of the stored rows of each input, or is nil if they need none.
	inputs []*keyed.Reshaping
	// resort is set if the records that wait for the watermark need other sort keys.
	resort keyed.Resort
	// checks is the result of ChecksValues. lacking is the element of LackingAfter for this step.
	checks  bool
	lacking []string
	// hiddenNulls is the element of LackingAfter for the table that this step omits.
	hiddenNulls []string
	// mayRefuse is verb.Comparison.MayRefuse.
	mayRefuse bool
	// continues is true if the operator takes over stored state, and keyForm is the form of its keys.
	continues bool
	keyForm   int
	// onlyFormDiffers is true for an unchanged aggregate that an earlier release has stored.
	onlyFormDiffers bool
	// kafkaKeys is true if the step continues as one of dag.StateForms.KafkaKeys.
	kafkaKeys bool
	// storedSources are the sources whose records had reached the stored state.
	storedSources []string
	// handedOver are those whose event time must continue from their Kafka timestamps, if it is new.
	handedOver []string
	// lostClocks are the sources of the step whose Kafka timestamps replace their event time.
	lostClocks []string
	// cutoff is stored with the state of an operator whose first windows are incomplete.
	cutoff *cutoff.Cutoff
	// backfill is set for the tables of a backfill, and computedAs for the readers of one that starts.
	backfill   *backfill.Work
	computedAs readerKind
	// remarked is true if the reason of a step that continues tells more than that.
	remarked bool
	// overruled is true if a rule about several operators has given up the state.
	overruled bool
	// outlivesTop is true for the table of a top-1 that starts empty.
	outlivesTop bool
	// droppedWith is the result of DroppedWith.
	droppedWith []string
	// marking prepares the stored rows of a table for the backfill.
	marking stage.Marking
	// former are the stored tables whose keys the scan of this table takes over.
	former []formerTable
	// finals is set for a computed step that keeps its final rows, and for the table of its results.
	finals *finalRows
	// places is set for a computed step that keeps the order of its rows.
	places *keptPlaces
	// stream is set for a computed join that keeps the rows of its stream.
	stream *keptStream
	// reviser is set for a join that continues, and forms its pairs again.
	reviser reviser
	// keepsHeld is true for a computed lookup that keeps the records of its stream under their keys.
	keepsHeld bool
	// forwarded is set if the waiting records of the step become in-flight records.
	forwarded *forwarding
	// reentry replaces forwarded for a lookup.
	reentry *reentry
	// wasQueue is true for a stage Order that is removed, or has lost its topic.
	wasQueue bool
	// apartFromPairs is the verdict on a join that only its stored pairing keeps from continuing,
	// or on a broadcast lookup that only its unfinished recomputation does.
	apartFromPairs *Transition
	// waiting is set if the records of a backlog need a conversion or a check.
	waiting *waitingRecords
	// inherited is the same for the records of removed stages.
	inherited []*waitingRecords
	// needsInFlight is true for a computed reader if the scan may not cover its in-flight records.
	needsInFlight bool
	// copying tells what becomes of the sorted copy of the step. shared is true for a sorted copy
	// that starts from the entries of its original.
	copying copying
	shared  bool
	// shortcuts has the IDs of the stored shortcuts that continue. storedAs is set if the step has
	// shared the state of that step, and no longer does. shared is then true too, if the step
	// continues.
	shortcuts []string
	storedAs  string
	ranked    ranked
	omitted   omittedTables
	// timers is set if the operator must visit each stored key at the start.
	timers *keyTimers
	// needsRowsSent is true if the edit would lose rows that an earlier edit has yet to write.
	needsRowsSent bool
}

// Name returns the operator's current name, or its stored name if it was removed.
func (t *Transition) Name() string {
	if t.To != "" {
		return t.To
	}
	return t.From
}

// continuing returns the transitions whose operators take over stored state.
func continuing(list []Transition) (found []*Transition) {
	for i := range list {
		if list[i].continues {
			found = append(found, &list[i])
		}
	}
	return found
}

// Losses returns the changes that discard state.
func (t *Transition) Losses() []Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c Change) bool { return !c.Loses })
}

// Nulls returns the changes by which the pipeline reads null from stored rows.
func (t *Transition) Nulls() []Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c Change) bool { return !c.Nulls })
}

// ChecksValues reports whether a value in a stored row or an open window may not fit its new type.
func (t *Transition) ChecksValues() bool { return t.checks }

// MayRefuse reports whether only the stored entries can tell if the conversion succeeds.
func (t *Transition) MayRefuse() bool {
	return t.checks || t.mayRefuse || t.needsRowsSent || t.waiting.mayRefuse() ||
		slices.ContainsFunc(t.inherited, (*waitingRecords).mayRefuse)
}

func (t *Transition) add(field string, fate verb.Fate, loses bool, reason string, args ...any) {
	t.Changes = append(t.Changes, Change{
		Operator: t.Name(), Field: field, Fate: fate, Reason: fmt.Sprintf(reason, args...), Loses: loses,
	})
}

func (t *Transition) warn(field string, fate verb.Fate, reason string) {
	t.Changes = append(t.Changes, Change{Operator: t.To, Field: field, Fate: fate, Reason: reason, Warning: true})
}
