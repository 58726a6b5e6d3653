// Package notice counts what a job does to records without stopping: records that are late, dropped,
// unmatched or cut by a limit, and records that show a likely mistake in the pipeline.
//
// Each subtask has a Registry with Counters for its sources, steps and sinks. Code counts a Cause
// where it happens, off the path of ordinary records. The status of the job carries the counts, and
// package admin explains them. The log and the summary of weir dev add an Example to that text.
// Examples may quote records, so they never become part of the status.
package notice

import "slices"

// Cause tells what happened to a record.
type Cause uint8

// The causes, in the order in which they are shown.
const (
	// Late counts the records that went to on_late. LateDropped counts those that on_late dropped.
	Late Cause = iota
	LateDropped
	// DelayedDropped and DelayedPassed count the records that reached deduplicate out of order by at
	// least its period, so that its decision may be wrong.
	DelayedDropped
	DelayedPassed

	// Disorder to Restored are the delays. A source counts one of them for each record that is behind
	// the watermark of its partition. Whether such a record is late depends on the operator.

	// Disorder is for a record that is more than time.disorder behind an earlier one.
	Disorder
	// FastClock is for a record that is behind an earlier one whose event time lay in the future.
	FastClock
	// Idleness is for a record that is behind a watermark that idleness has raised.
	Idleness
	// Added is for a record that is behind the starting watermark of an added partition or source.
	Added
	// Restored is for a record that is behind a watermark restored from a checkpoint. It is then
	// unknown which of the causes above had raised that watermark.
	Restored

	// Dropped and DeadLetter count the records that went to on_error.
	Dropped
	DeadLetter
	// Unmatched counts the records that a join dropped because they had no match. UnmatchedKept counts
	// those that an outer join emitted.
	Unmatched
	UnmatchedKept
	// TopCut counts the rows that did not fit into a top-N.
	TopCut
	// MatchCut counts the partial matches that were discarded at the limit that their pattern gives.
	MatchCut
	// VersionExpired counts the rows that found no version of a table, and were older than its history.
	VersionExpired
	// WindowCut counts the records of windows that will be skipped because a source starts inside
	// them. It grows while those windows are still open.
	WindowCut
	// WindowSkipped counts the rows that were not written because a source starts inside their window.
	// WindowPartial counts those that were written although their window may lack records.
	WindowSkipped
	WindowPartial
	// LateChange counts the new rows of a table that came after one of their windows had closed.
	// LateRemoval counts the rows that were replaced or deleted after that.
	LateChange
	LateRemoval
	// FailedInCopy counts the records that failed in a step that runs twice, once sorted by event
	// time and once unsorted. Only one copy applies on_error and on_late. The other one counts this
	// cause.
	FailedInCopy
	// Epoch counts the event times in 1970 that would be recent times in a larger unit, as when
	// seconds are read as milliseconds.
	Epoch
	// EncodingInDoubt counts the change events in which Weir had to guess the unit of a time or the
	// encoding of a decimal, as for "1000", which is also valid base64.
	EncodingInDoubt
	// TimeReplaced counts the records that got the greatest event time of their partition so far
	// (time.invalid: keep), because their own was invalid or lay beyond time.ahead.
	TimeReplaced
	// FutureTime counts the records from a fast clock that have raised no watermark.
	FutureTime
	// ClockSkew occurs only in stored counts. It stands for a TTL over sources whose clocks disagreed.
	ClockSkew
	// HistoryMixed counts the records that reached a join while its sources were more than a TTL
	// apart. The rows that such a record should match may have expired.
	HistoryMixed
	// NullKeyPart counts the records that reached deduplicate with a null in their key.
	NullKeyPart
	// RankedAsText counts the expressions that compare numbers as text, once in each subtask.
	RankedAsText
	// KeyMoved counts the changes of a table without event time whose key has a stored row or
	// tombstone from another partition. That happens after partitions are added to the topic.
	KeyMoved
	// DeleteDropped occurs only in stored counts. It stands for the tombstones that lack the fields
	// from which the key of an upserting sink is computed.
	DeleteDropped
	// DeleteUnknown counts the deletes of keys that a table has never had, if a sink does not get them.
	DeleteUnknown
	// FieldNulled counts the records in which a source replaced a field by null.
	FieldNulled
	// KafkaKeyKept is for a table that stores its rows under their Kafka keys, although it declares
	// a different primary key. Only one row of each batch is checked, so it counts batches.
	KafkaKeyKept
	// KeyShared counts the changed keys of a sink that several rows share. The sink gets only the
	// latest of those rows.
	KeyShared
	// DelayedJoined counts the records that an interval join took behind the watermark. The join
	// may already have removed some of the records that they should match.
	DelayedJoined
	// TableBehind counts the records that a source has read after its wait for the tables of lookups timed out.
	TableBehind
	// DeletionForgotten counts the deleted rows that a lookup has forgotten early, at one of its limits.
	DeletionForgotten
	// A sink holds its rows while a change is incomplete. One such checkpoint is normal. UnsettledHeld
	// counts the held rows if the sink also had to hold rows at the previous checkpoint, or if the
	// coordinator had asked for a settled one. UnsettledWritten counts the rows that could wait no
	// longer, and may be intermediate results.
	UnsettledHeld
	UnsettledWritten
	// DeletedEarly counts the tombstones that could not wait for a settled checkpoint.
	DeletedEarly
	// WrittenInParts counts the records that a database table has got in a transaction which did not
	// end at a settled checkpoint.
	WrittenInParts
	// ErrorReplaced counts the failing rows that a later input record replaced before on_error applied.
	ErrorReplaced
	// NullDropped counts the rows that an INSERT left out for a null in a NOT NULL column.
	NullDropped

	// LeftBeforeMatch and RightBeforeMatch count the records of the sides of a join until the subtask
	// has its first match. FirstMatch counts the subtasks that have had one.
	LeftBeforeMatch
	RightBeforeMatch
	FirstMatch

	// causes is the number of causes.
	causes
)

// names are published in the status and as labels of metrics.
var names = [causes]string{
	Late: "late", LateDropped: "late_dropped", DelayedDropped: "delayed_dropped", DelayedPassed: "delayed_passed",
	Disorder: "disorder", FastClock: "fast_clock", Idleness: "idleness", Added: "added", Restored: "restored",
	Dropped: "dropped", DeadLetter: "dead_letter", Unmatched: "unmatched", UnmatchedKept: "unmatched_kept",
	WindowCut: "window_cut", WindowSkipped: "window_skipped", WindowPartial: "window_partial",
	LateChange: "late_change", LateRemoval: "late_removal", FailedInCopy: "failed_in_copy",
	TopCut: "top_cut", Epoch: "time_in_1970", NullKeyPart: "null_key_part",
	RankedAsText: "ranked_as_text", TimeReplaced: "time_replaced", FutureTime: "future_time",
	EncodingInDoubt: "encoding_in_doubt",
	LeftBeforeMatch: "left_before_match", RightBeforeMatch: "right_before_match", FirstMatch: "first_match",
	KeyMoved: "key_moved", MatchCut: "match_cut", FieldNulled: "field_nulled", KafkaKeyKept: "kafka_key_kept",
	DeleteUnknown: "delete_unknown",
	DeleteDropped: "delete_dropped", KeyShared: "key_shared", VersionExpired: "version_expired",
	TableBehind: "table_behind", DeletionForgotten: "deletion_forgotten", WrittenInParts: "written_in_parts",
	DelayedJoined: "delayed_joined", ClockSkew: "clock_skew", HistoryMixed: "history_mixed",
	UnsettledHeld: "unsettled_held", UnsettledWritten: "unsettled_written",
	DeletedEarly: "deleted_early", ErrorReplaced: "error_replaced", NullDropped: "null_dropped",
}

// String returns the published name.
func (c Cause) String() string { return names[c] }

// Parse returns the cause with a published name. A later version may have names that this one lacks.
func Parse(name string) (_ Cause, known bool) {
	i := slices.Index(names[:], name)
	return Cause(max(i, 0)), i >= 0
}

// IsDelay reports whether c tells why a record was behind the watermark of its partition.
func (c Cause) IsDelay() bool { return Disorder <= c && c <= Restored }

// IsJoinProgress reports whether c serves only to detect a join that never matches.
func (c Cause) IsJoinProgress() bool { return c >= LeftBeforeMatch }
