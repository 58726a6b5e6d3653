package stage

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// The compiler leaves the stage Rows out if no reader needs it. If an edit then adds such a reader,
// the restore derives the rows from the state of the verb, through the interface in this file.

// RowHolder is the verb.State of a verb that can stand in for a stage Rows during an edit, because
// its entries determine its current results.
type RowHolder interface {
	verb.State
	// KeysTable returns the table with one entry for each key. It returns "" if the state cannot
	// stand in.
	KeysTable() string
	// CurrentRows turns the entries of the verb into results of CopiedRow, without the expired keys.
	// results describes the rows, and groups is the number of key groups.
	CurrentRows(entries keyed.Entries, results keyed.Values, groups int) keyed.Entries
}

// ResendTag is the tag of a timer for the operator of a RowHolder with a TTL. The operator emits the
// current rows of the key again.
const ResendTag = "r"
