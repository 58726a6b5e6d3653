package action

import (
	"time"

	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migration"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// These actions concern the stored entries of a step. Package convert carries them out.
//
// An unchanged aggregate gets only Continue and Regroup from this file, and can open its stored
// files as they are. If an edit adds a sum, it also gets Migrate, and the restore rewrites each
// entry. The method effects tells the restore such consequences in advance; see list.go. Resort and
// RevisePairs change entries too, but declare no effect, because they come together with a Migrate.
//
// ../../doc.go defines "top" and "backfill".

// Continue takes over the stored state, whose keys have the form KeyForm.
type Continue struct{ KeyForm int }

func (Continue) effects() effects { return none }

// Regroup moves the entries if the number of key groups changes. Tables describes the named parts
// of the new step's state, and how to find the key group of their entries.
type Regroup struct{ Tables []verb.TableSpec }

func (Regroup) effects() effects { return none }

// Migrate passes each entry through a migration.
type Migrate struct {
	// Start returns a new migration. stored is when the state was stored.
	Start func(stored, now time.Time) verb.Migration
	// OnlyForm is true if the migration only upgrades the stored layout of an unchanged aggregate.
	// Operators that share their entries can go on sharing them after such a migration, because it is
	// the same for all of them.
	OnlyForm bool
}

func (Migrate) effects() effects { return rewrites }

// After returns an action that passes each entry through the migration of first, and the result
// through that of m. m may be the zero value.
func (m Migrate) After(first func() verb.Migration) Migrate {
	start := func(stored, now time.Time) verb.Migration {
		if m.Start == nil {
			return first()
		}
		return migration.Chain(first(), m.Start(stored, now))
	}
	return Migrate{Start: start, OnlyForm: m.OnlyForm}
}

// DropEntries returns the migration that keeps no entry. Other actions can still read the entries.
func DropEntries() Migrate {
	drop := func(verb.Entry) ([]byte, bool, error) { return nil, false, nil }
	return Migrate{Start: func(_, _ time.Time) verb.Migration { return verb.Migration{Value: drop} }}
}

// Reshape describes how the stored rows of each input get their new columns. It only informs later
// phases: the action Migrate does the work.
type Reshape struct{ Inputs []*keyed.Reshaping }

func (Reshape) effects() effects { return none }

// Resort gives the records that wait for the watermark other sort keys. They need those if a time
// column that breaks their ties gets another precision.
type Resort struct{ Keys keyed.Resort }

func (Resort) effects() effects { return none }

// CheckValues refuses the edit for a stored value that does not fit, such as a row that a new
// primary_key would give another key. --drop-state avoids the check.
type CheckValues struct{}

func (CheckValues) effects() effects { return mayRefuse }

// TryFirst asks for a trial conversion of the stored entries before the edit is accepted, because
// the verb may refuse one of them. A formula may fail on the stored accumulators, for example.
type TryFirst struct{}

func (TryFirst) effects() effects { return mayRefuse }

// ReadFrom takes the entries of the stored Step in place of the step's own. A shortcut has run the
// two equal steps as one, and stored all entries under the name Step.
type ReadFrom struct{ Step string }

func (ReadFrom) effects() effects { return none }

// CopyEntries writes the entries again, because another step continues with the stored files.
type CopyEntries struct{}

func (CopyEntries) effects() effects { return rewrites }

// KeepBorrowing concerns a borrowed table, which reads its rows from the state of the top upstream
// and does not store them again. With this action, the stored table Step goes on borrowing. Without
// it, the restore gives the table its own copy of the rows.
type KeepBorrowing struct{ Step string }

func (KeepBorrowing) effects() effects { return none }

// KeepStar concerns a star, in which the foreign-key joins of one table store its rows only
// once. With this action, the step stays a part of the star, and keeps its entries. Without it, the
// restore gives the step the entries that it would have if each join stored its own input.
type KeepStar struct{}

func (KeepStar) effects() effects { return none }

// OutliveTop keeps the rows of a table although the top that makes them starts empty. It is only
// for a top with one row per key. That is safe because the next record of a key replaces its only
// row.
type OutliveTop struct{}

func (OutliveTop) effects() effects { return none }

// AddListTimers adds timers to the stored state of a top, as when the top gains a TTL and its keys
// must start to expire. A list holds the ranked rows of one key. Was and Is describe the stored and
// the new state of the top.
type AddListTimers struct{ Was, Is inspect.RowRanker }

func (AddListTimers) effects() effects { return rewrites }

// WakeKeys gives each key in Table, a named part of the step's state, a timer that fires at the
// start. Tag tells the operator what to do then: with stage.ResendTag, it emits the key's rows
// again.
type WakeKeys struct{ Table, Tag string }

func (WakeKeys) effects() effects { return rewrites }

// RevisePairs makes a join match its stored left and right rows again, as after an edit of WHERE.
type RevisePairs struct{ Join Reviser }

func (RevisePairs) effects() effects { return none }

// Reviser is the verb.State of a join that can form its pairs again from the rows that it has
// stored.
type Reviser interface {
	// Recomputable reports whether a backfill could compute the join instead.
	Recomputable() bool
	// Revisable reports whether the stored rows suffice to form the pairs again.
	Revisable() bool
	// RewindRecords returns a migration for the stored queue. It makes each record that the
	// checkpoint has interrupted halfway through its pairs start again, under the new condition.
	RewindRecords() verb.Migration
	// WakeToRevise sets the timers that do the work. It gets each entry.
	WakeToRevise(e verb.Entry, timers keyed.TimerWriter) error
}

// RefuseUnsentRows refuses the edit if the step still has a timer with stage.ResendTag. An earlier
// edit has set that timer to write a key's rows again, and this edit would lose it.
type RefuseUnsentRows struct{}

func (RefuseUnsentRows) effects() effects { return rewrites | mayRefuse }
