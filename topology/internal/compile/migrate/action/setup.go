package action

import "github.com/weirstream/weir/internal/contracts/cutoff"

// These actions change how the new plan starts. Package setup carries them out.
//
// Stored state can restrict the plan that continues from it. A join that has skipped rows must keep
// that shortcut, and the watermark of a new source must not reopen windows that have closed. None
// of these actions touches a stored entry, so each method effects returns none.
//
// ../../doc.go defines "shortcut" and "top".

// ResumeClocks starts each new source of the step at the greatest stored watermark of Sources,
// because the step may have closed windows up to that time. In these actions, a source's "clock"
// means its current watermark.
type ResumeClocks struct {
	// Sources are those whose records have reached the stored state.
	Sources []string
	// FromKafkaTime is a subset of Sources. If such a source gains event time, its clock continues
	// from the Kafka timestamps that the step has stored.
	FromKafkaTime []string
}

func (ResumeClocks) effects() effects { return none }

// ResetClocks drops the stored watermarks of Sources. These sources lose their event time in the
// edit, so a step with a TTL, or one that compares times, uses their Kafka timestamps from now on.
// The stored watermarks are event times, and do not apply to those.
type ResetClocks struct{ Sources []string }

func (ResetClocks) effects() effects { return none }

// KeepCutoff keeps the stored cutoff of an operator: the span of time for which its input is
// complete. If the job began to read at 9:20, it lacks records for the window from 9:00, and must
// still know that after a restart.
type KeepCutoff struct{ Cutoff *cutoff.Cutoff }

func (KeepCutoff) effects() effects { return none }

// KeepKafkaKeys keeps the rows of a source under their Kafka keys, although it gains a primary key.
type KeepKafkaKeys struct{}

func (KeepKafkaKeys) effects() effects { return none }

// KeepShortcut makes the plan take a stored shortcut. A step can have several such actions.
type KeepShortcut struct{ ID string }

func (KeepShortcut) effects() effects { return none }

// RememberNulls is for Columns that an edit adds, that the stored rows lack, and that nothing reads
// yet. It makes later checkpoints list them. A later edit that reads one of them then needs
// --accept-nulls.
type RememberNulls struct{ Columns []string }

func (RememberNulls) effects() effects { return none }

// RememberHiddenNulls makes later checkpoints list the Columns that the stored rows of a top lack.
// It is for a top that has no stage Rows for its results.
//
// Suppose that a query for the last order of each shop gains the column note. Each new order
// replaces the stored one, so no reader sees the null in a stored note, and the edit needs no
// --accept-nulls. A later edit that makes a table of the stored rows would show the nulls, and
// learns of them from that list.
type RememberHiddenNulls struct{ Columns []string }

func (RememberHiddenNulls) effects() effects { return none }
