package action

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// These actions concern records that are in flight, or will be. Package inflight carries them out.
//
// A record that waits in a step may have no place there after an edit: a lookup gets another key,
// or the sort before a sink is removed. Reenter and Forward take such records out of the state, and
// send them on as in-flight records. The other actions say where stored in-flight records go.
//
// ../../doc.go defines "in-flight record", "lookup" and "sorted copy".

// RefuseInFlight is for a reader that a backfill computes. The in-flight records of such a reader
// are normally dropped, because the scanned table already includes those changes. This action says
// that the scan may lack them, as it lacks the last change of an expired row. The restore then
// treats them like the in-flight records of a removed step, which it does not drop silently.
type RefuseInFlight struct{}

func (RefuseInFlight) effects() effects { return none }

// FollowSortedCopy sends in-flight records where the state goes, when a step gains or loses its
// sorted copy.
type FollowSortedCopy struct{ How diff.Copying }

func (FollowSortedCopy) effects() effects { return none }

// Reenter is for a lookup whose key changes. It takes the records out of the lookup's state, and
// sends them to the lookup again as input, so that they get their new keys on the way.
type Reenter struct {
	// Join turns the stored data back into input records. It may be nil if Obstacle is set.
	Join inspect.Rekeyer
	// Columns has the conversion of the rows of each side, or nil.
	Columns [2]*keyed.Reshaping
	// Obstacle, if set, is the reason why no record of the stream can continue.
	Obstacle string
	// Scattered is true if the stream was routed by the lookup key. Records with the same key of
	// their own may then wait under different lookup keys, so only their offsets tell their order.
	Scattered bool
	// WithTable is true if the lookup's copy of the table enters again too. It is false if a
	// backfill provides those rows.
	WithTable bool
}

func (*Reenter) effects() effects { return forwards }

// TakesInFlight reports whether the in-flight records of the lookup enter it again too, which they
// do unless there is an Obstacle. e may be nil.
func (e *Reenter) TakesInFlight() bool { return e != nil && e.Obstacle == "" }

// Forward writes the finished results that wait in the stored Step to Topic.
type Forward struct {
	Step, Topic string
	// Upserts is true if the stored script has declared a primary key for the topic.
	Upserts bool
	// LosesSink is true if the new pipeline has no sink for the topic. The step's transition then
	// warns of that in Changes[1], to which explain.AdviseDrops adds a remedy.
	LosesSink bool
	// Former is set if the records go to a topic that the new plan no longer writes.
	Former *FormerRows
}

func (*Forward) effects() effects { return forwards }

// ToFormerTopic notes that the plan no longer writes the topic: it sets and returns f.Former. owner
// is the list that has f, from which Discard can remove it.
func (f *Forward) ToFormerTopic(owner *List) *FormerRows {
	f.Former = &FormerRows{Step: f.Step, Topic: f.Topic, Upserts: f.Upserts, owner: owner}
	return f.Former
}

// FormerRows are the records that wait in one step for a topic which the pipeline no longer writes.
type FormerRows struct {
	Step, Topic string
	// Upserts is true if the stored script has declared a primary key for the topic.
	Upserts bool
	// Later, unless it is nil, visits the upserts that the topic has got since the state was
	// stored, in their order. A waiting row must not overwrite a newer one, so it is left out if an
	// upsert has its key and the row's timestamp is at most that upsert's upTo. oldest is the lowest
	// timestamp of any waiting row.
	Later func(oldest int64, visit func(r *record.Record, upTo int64) error) error
	// Replaced counts the rows that Forward has left out because of those upserts.
	Replaced int

	owner *List
}

// Count returns the number of rows in the queue of f.Step. walk visits the entries of a stored
// step.
func (f *FormerRows) Count(walk func(step string, visit func(verb.Entry) error) error) (n int, err error) {
	err = walk(f.Step, func(e verb.Entry) error {
		found, err := keyed.QueuedIn(e, nil)
		n += len(found)
		return err
	})
	return n, err
}

// Discard removes the action Forward from its list, so the rows are never written.
func (f *FormerRows) Discard() { *f.owner = f.owner.Without(new(Forward)) }
