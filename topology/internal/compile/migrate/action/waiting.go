package action

import "github.com/weirstream/weir/topology/internal/runtime/keyed"

// A step with a TTL queues input records while it catches up on a backlog. Usually that queue is
// empty, and the comparison of two plans cannot know. So it plans for the case that records wait:
// it provides their conversion, or an obstacle such as "they lack the field note". The restore
// fails for an obstacle only if it finds a record.
//
// Two kinds of waiting record show traces of an edit, which the next edit must respect:
//
//	carried  Its source has got another clock, so it cannot be sorted among the new records. The
//	         step processes it before all of those; see ../waiting/clocks.go.
//	marked   An edit has added SUM(tip), and the record lacks tip. A header tells the new sum to
//	         skip it; see ../waiting/accumulators.go.
//
// ../../doc.go defines "backlog", "stage" and "blueprint".

// WaitingRecords describes what an edit does to the records in the queue of one stored step.
type WaitingRecords struct {
	// Step is the stored step that has them.
	Step string
	// Obstacle, if set, is the reason why no record can continue.
	Obstacle string
	// OnlyCarried limits the obstacle to the records that an earlier edit has carried.
	OnlyCarried bool
	// Columns gives the records their new columns, and is nil if they need no conversion. Changes
	// is true if each record is a change of a table, with an old and a new row.
	Columns *keyed.Reshaping
	Changes bool
	// Moves is true if the records need a new queue, because the restore drops theirs.
	Moves bool
	// Carried is true if their source gets another clock.
	Carried bool
	// Accumulators has, for each accumulator of a changed aggregate, the index of the stored one
	// that it continues, or a negative number. Adding a sum after a count gives [0, -1]. Precede is
	// true if the new accumulators must skip the waiting records, and the restore then marks them
	// all. Otherwise it only updates the marks of an earlier edit.
	Accumulators []int
	Precede      bool
	// RefusesMarked is true if no record with such a mark can continue.
	RefusesMarked bool
	// Edited has the stored accumulators whose call changes, as from sum(a) to sum(b). A marked
	// record may lack the new argument, so it continues only if all of these skip it.
	Edited []int
}

// mayRefuse reports whether a record can make the restore fail. Columns.Checked lists the columns
// whose new type cannot hold every old value. w may be nil.
func (w *WaitingRecords) mayRefuse() bool {
	return w != nil && (w.Obstacle != "" || w.checksMarks() || w.Columns != nil && len(w.Columns.Checked) > 0)
}

// checksMarks reports whether the restore may refuse a marked record.
func (w *WaitingRecords) checksMarks() bool { return w.RefusesMarked || w.Edited != nil }

// IsCarried reports whether the records continue with another clock. w may be nil.
func (w *WaitingRecords) IsCarried() bool { return w != nil && w.Carried && w.Obstacle == "" }

// IsSkipped reports whether the records continue, and new accumulators skip them. w may be nil.
func (w *WaitingRecords) IsSkipped() bool { return w != nil && w.Precede && w.Obstacle == "" }

// Rewrites reports whether the columns or the marks of the records must be converted or checked. An
// Obstacle alone does not count.
func (w *WaitingRecords) Rewrites() bool {
	return w.Columns != nil || w.Accumulators != nil || w.checksMarks()
}

// ownEffects returns the effects of an action that holds w. They include rewrites even if Rewrites
// is false. That effect passes the stored entries through a converter, and only there can the
// restore see whether any record waits.
func (w *WaitingRecords) ownEffects() effects {
	if w.mayRefuse() {
		return rewrites | mayRefuse
	}
	return rewrites
}

// ConvertWaiting converts or checks the records that wait in the step itself.
type ConvertWaiting struct{ Records *WaitingRecords }

func (a ConvertWaiting) effects() effects { return a.Records.ownEffects() }

// InheritWaiting takes over or checks further records, such as those of a removed stage. A step can
// have several such actions.
type InheritWaiting struct{ Records *WaitingRecords }

func (a InheritWaiting) effects() effects { return a.Records.ownEffects() }

// RefuseWaiting is for a step around which the edit moves a reader. It fails the restore if a record
// waits in the step, because the reader would miss that record or get it twice.
type RefuseWaiting struct {
	// Effect tells what would happen to the reader. Remedy, if set, tells how to get the records out
	// of the step. It is empty if a graceful stop does that, so that records seldom wait.
	Effect, Remedy string
	// InState is true if each entry of a key stands for waiting records, as with an open window.
	// Otherwise only the records in the queue count.
	InState bool
	// InFlight is true if the checkpoint has records that were on their way to the step.
	InFlight bool
	// Converts is true if the edit also converts or renames stored values of the operator. --drop-state
	// may drop those instead.
	Converts bool
}

func (*RefuseWaiting) effects() effects { return rewrites | mayRefuse }

// DropQueue marks a stage Order that is removed or has lost its topic. Its loss needs no consent if
// no record waits in it.
type DropQueue struct{}

func (DropQueue) effects() effects { return none }

// Common reasons why waiting records cannot continue.
const (
	Misread     = "the new pipeline could misread them"
	LacksTTL    = "the new pipeline lacks that TTL"
	EarlierEdit = "they are from before an earlier edit"
)

// Lacks returns the Obstacle for waiting records that lack a field.
func Lacks(field string) string { return "they lack the field " + field }
