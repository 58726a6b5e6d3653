package consumer

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
)

// GapError says that the offsets to be read next are not in the log: retention has removed them, or
// the log was truncated.
type GapError struct {
	Source, Topic string
	Partition     int32
	// Wanted is the next offset to read; the log holds First up to, but not including, End.
	Wanted, First, End int64
	// AtStart is true if the consumer has read nothing of the partition yet. Anchor identifies the
	// incident: it is the stored position of this partition, or of the first one with a gap.
	AtStart bool
	Anchor  record.Position
}

// Error names the partition and the offsets that are gone.
func (e *GapError) Error() string {
	if e.Wanted < e.First {
		return fmt.Sprintf("source %s: %s-%d starts at offset %d, but the job has read up to %d: records %d to %d are gone "+
			"(Kafka does not tell whether deleted offsets held records or only transaction markers). "+
			"If the source is a table, it keeps each row whose deletion was among them, until you write a tombstone again, "+
			"or take a new snapshot and run weir rebuild FILE --reload %[1]s",
			e.Source, e.Topic, e.Partition, e.First, e.Wanted, e.Wanted, e.First-1)
	}
	return fmt.Sprintf("source %s: %s-%d was cut off at offset %d, but the job has read up to %d: the log was truncated",
		e.Source, e.Topic, e.Partition, e.End, e.Wanted)
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *GapError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which reading continues after the gap.
func (e *GapError) Loss() string { return LossAt(e.Anchor) }

// LossAt returns the value of --accept-loss for a gap at the stored position p. It covers the gaps
// that the whole source has at its start, however far retention has got by then. The first
// checkpoint after the gap has another position in place of p, which ends the consent.
func LossAt(p record.Position) string {
	return consent.Value(subscription.SourceOf(p.Source), idAt("gap", p))
}

// idAt returns the ID of an incident that keeps a source from resuming at p.
func idAt(kind string, p record.Position) string {
	return consent.ID(kind, p.Topic, p.TopicID, p.Partition, p.Offset, p.LeaderEpoch)
}

// resume returns the offset at which reading can continue.
func (e *GapError) resume() int64 {
	if e.Wanted < e.First {
		return e.First
	}
	return e.End
}

// lost returns the error for a gap. A *GapError stops the job until an administrator acts. But if
// the partition has advanced since the restore, the position in the last checkpoint may still be
// valid, as when a truncation has removed only records that were read after it. lost then returns a
// plain error, which permits a restart. The next attempt resumes from that checkpoint, and detects
// the gap again if it affects that position.
func (p *partition) lost(gap *GapError) error {
	if p.next != p.start.Offset {
		return errors.New(gap.Error() + "; the job resumes from its last checkpoint")
	}
	return gap
}

// RecreatedError says that a topic is not the one that the positions belong to.
type RecreatedError struct {
	Source, Topic string
	// Partition is a partition that the checkpoint has and the topic lacks. It is -1 if the evidence
	// is instead that the topic's ID has changed from Old to New.
	Partition int32
	Old, New  record.TopicID
	// At is the position in Partition, unless that is -1.
	At record.Position
}

// Error names what has changed: the id of the topic, or the partition that it lacks.
func (e *RecreatedError) Error() string {
	if e.Partition >= 0 {
		return fmt.Sprintf("source %s: %s-%d has a position in the checkpoint, but the topic has no such partition",
			e.Source, e.Topic, e.Partition)
	}
	return fmt.Sprintf("source %s: topic %s was deleted and created again (its id was %s and is %s): "+
		"offsets of the old one mean nothing in the new; %s. "+
		"If the source is a table, it keeps each row that the new topic lacks; once that topic has all rows of the "+
		"table, delete the others with weir rebuild FILE --reload %[1]s",
		e.Source, e.Topic, e.Old, e.New, copyHint(e.Source))
}

// copyHint ends the error for a source whose topic was replaced.
func copyHint(source string) string {
	return "if the new topic is a copy, --accept-loss can count its records twice, so use --seek=" + source +
		"=group:NAME with translated offsets"
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *RecreatedError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job reads the new topic from its beginning.
func (e *RecreatedError) Loss() string {
	if e.Partition >= 0 {
		return consent.Value(e.Source, idAt("partition", e.At))
	}
	return consent.Replaced(e.Source, e.New)
}

// UnreadableError says that what a partition holds at an offset cannot be decoded, however often it is fetched.
type UnreadableError struct {
	Source, Topic string
	Partition     int32
	Offset        int64
	Cause         error
}

// Error names the partition and the offset of the record batch.
func (e *UnreadableError) Error() string {
	return fmt.Sprintf("source %s: the record batch of %s-%d at offset %d cannot be read: %v",
		e.Source, e.Topic, e.Partition, e.Offset, e.Cause)
}

// Unwrap returns the cause.
func (e *UnreadableError) Unwrap() error { return e.Cause }

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *UnreadableError) OperatorDecides() bool { return true }

// errTooLarge is the Cause of an UnreadableError if even the largest fetch does not return the whole
// record batch.
var errTooLarge = errors.New("it is larger than the largest fetch, or damaged")

func (p *partition) unreadable(offset int64, cause error) error {
	return &UnreadableError{Source: p.source, Topic: p.topic, Partition: p.at.Partition, Offset: offset, Cause: cause}
}
