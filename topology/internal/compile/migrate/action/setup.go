package action

import "github.com/weirstream/weir/internal/formats/cutoff"

// These actions change how the new plan starts. Package setup carries them out.
//
// Stored state can restrict the plan that continues from it. A join that has skipped rows must keep
// that shortcut, and a new source must not start behind the windows that have closed. None of these
// actions touches a stored entry.
//
// ../../doc.go defines "shortcut" and "top".

// ResumeClocks starts each new source of the step at the watermark that its state has reached.
type ResumeClocks struct {
	// Sources are those whose records have reached the stored state.
	Sources []string
	// FromKafkaTime are those whose event time, if it is new, continues from their Kafka timestamps.
	FromKafkaTime []string
}

func (ResumeClocks) effects() effects { return none }

// ResetClocks drops the watermarks of Sources, whose Kafka timestamps replace their event time.
type ResetClocks struct{ Sources []string }

func (ResetClocks) effects() effects { return none }

// KeepCutoff keeps the stored cutoff of an operator whose first windows are incomplete.
type KeepCutoff struct{ Cutoff *cutoff.Cutoff }

func (KeepCutoff) effects() effects { return none }

// KeepKafkaKeys keeps the rows of a source under their Kafka keys, although it gains a primary key.
type KeepKafkaKeys struct{}

func (KeepKafkaKeys) effects() effects { return none }

// KeepShortcut makes the plan take a stored shortcut. A step can have several such actions.
type KeepShortcut struct{ ID string }

func (KeepShortcut) effects() effects { return none }

// RememberNulls makes later checkpoints list the unread Columns that stored rows lack.
type RememberNulls struct{ Columns []string }

func (RememberNulls) effects() effects { return none }

// RememberHiddenNulls makes later checkpoints list the Columns that would be null in the table of
// a top, if an edit added that table.
type RememberHiddenNulls struct{ Columns []string }

func (RememberHiddenNulls) effects() effects { return none }
