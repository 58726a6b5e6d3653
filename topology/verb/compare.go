package verb

import "time"

// Comparer is a State that can continue from stored state even if the State in the checkpoint has
// different JSON. Without this interface, Weir refuses such an edit.
type Comparer interface {
	State
	// Compare tells what becomes of stored state, which has the type that Verb.NewState returns.
	// It need not compare the operator's key, or arguments that are not Changeable: Weir does that.
	Compare(stored State) Comparison
}

// Comparison is the result of [Comparer.Compare]. The zero value keeps the state as it is.
type Comparison struct {
	// Refusal explains why none of the state can continue. It is empty if some can.
	Refusal string
	// Fields lists the parts of the state that do not simply continue.
	Fields []FieldChange
	// Notes describe the effects of the change on the operator as a whole.
	Notes []string
	// Warnings tell which results will be incomplete, although the state continues.
	Warnings []string
	// Migrate returns the Migration that rewrites the stored bytes. It is nil if they stay valid,
	// and required if a field is migrated, dropped or incompatible. Its parameters are the time at
	// which the state was stored, and the current time.
	Migrate func(stored, now time.Time) Migration
	// MayRefuse is true if Migrate fails for some valid entries. Weir then tries it before a deployment.
	MayRefuse bool
}

// UnknownFormat is the Refusal for stored state whose format version a verb does not know.
const UnknownFormat = "another version of Weir wrote its state in a format that this version cannot read"

// Fate is the compatibility result of an operator or a part of its state.
type Fate string

// The fates. Dropped and Incompatible lose state, which requires --drop-state.
const (
	Kept         Fate = "kept"
	Migrated     Fate = "migrated"
	New          Fate = "new"
	Dropped      Fate = "dropped"
	Incompatible Fate = "incompatible"
)

// FieldChange tells what becomes of one part of the state.
type FieldChange struct {
	Field  string
	Fate   Fate
	Reason string
	// Nulls is true if a New part is null in some results, which requires --accept-nulls.
	Nulls bool
	// Warning, unless it is empty, tells how the part is inexact for the stored keys: it lacks the
	// records from before the edit, or it mixes values of the old and the new expression.
	Warning string
}

// Migration rewrites stored state. One goroutine uses it.
type Migration struct {
	// Value returns the new value of an entry, which is valid until the next call, and whether the
	// entry is kept. Entries arrive in the order of their tables' names.
	Value func(e Entry) (value []byte, keep bool, err error)
	// Renamed maps the name of a stored table to the tables that receive its entries after Value. The
	// entries of any other table stay in it.
	Renamed map[string][]string
	// Targets, if set, is called after each Value that keeps an entry of a table. It returns the tables
	// that receive that entry, or nil if Renamed decides.
	Targets func(table string) []string
	// Initial has the value with which every key group starts in a new table whose Keys are
	// [GroupKey], by table name.
	Initial GroupValues
	// Finish, if set, is called after the last Value. It emits further entries for the stored key
	// groups, such as totals that depend on all other entries.
	Finish func(emit func(Entry) error) error
	// Scratch, if set, may be called before the first Value with a directory for temporary files.
	Scratch func(dir string)
}
