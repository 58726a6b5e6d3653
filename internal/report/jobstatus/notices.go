package jobstatus

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// Notice counts the records of a source, a step or a sink that were late, dropped, unmatched or cut
// off by a limit, or that show a likely mistake. It never has the contents of a record.
type Notice struct {
	// Node names the source, the step or the sink. docs/reference/notices.md lists the values of Cause.
	Node  string `json:"node"`
	Cause string `json:"cause"`
	Count int64  `json:"count"`
	// MaxSeconds is the greatest delay of a counted record. If the cause is a producer's fast
	// clock, it is how far an event time lay in the future.
	MaxSeconds float64 `json:"max_seconds,omitempty"`
	// Location is where one of the records has failed in a SQL script.
	Location scriptnames.Location `json:"location,omitzero"`
	// Text explains the count and names the remedy. It is absent while the count needs no
	// attention. Warning is false if a correct pipeline also has such records (notice.Intended), or
	// if the job corrects the results by itself (notice.Passing). The server fills in both.
	Text    string `json:"text,omitempty"`
	Warning bool   `json:"warning,omitempty"`
}

// runRebuild ends a sentence about results that only a replay of the input corrects.
const runRebuild = "run weir rebuild, with a new topic for any appended results."

// AddNotice adds the count of one subtask or instance.
func (s *Status) AddNotice(part Notice) {
	i := slices.IndexFunc(s.Notices, func(n Notice) bool { return n.Node == part.Node && n.Cause == part.Cause })
	if i < 0 {
		s.Notices = append(s.Notices, part)
		return
	}
	n := &s.Notices[i]
	n.Count, n.MaxSeconds = n.Count+part.Count, max(n.MaxSeconds, part.MaxSeconds)
	n.Location = cmp.Or(n.Location, part.Location)
}

// notice returns the notice of node with the given cause, or the zero value if there is none.
func (s *Status) notice(node string, cause notice.Cause) Notice {
	if i := slices.IndexFunc(s.Notices, func(n Notice) bool {
		return n.Node == node && n.Cause == cause.String()
	}); i >= 0 {
		return s.Notices[i]
	}
	return Notice{}
}

// ExplainedNotices returns a copy of s.Notices with Text and Warning set, ordered by cause and node.
// ended is true if the job has read all the input that it will get.
func (s *Status) ExplainedNotices(ended bool) []Notice {
	all := slices.Clone(s.Notices)
	for i := range all {
		n := &all[i]
		if cause, known := notice.Parse(n.Cause); known {
			n.Text = s.explainNotice(*n, cause, ended)
			n.Warning = n.Text != "" && cause.Effect() != notice.Intended && cause.Effect() != notice.Passing
		}
	}
	slices.SortFunc(all, func(a, b Notice) int {
		first, _ := notice.Parse(a.Cause)
		second, _ := notice.Parse(b.Cause)
		return cmp.Or(cmp.Compare(first, second), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// explainNotice returns the Text of a notice, or "" if its count needs no attention.
func (s *Status) explainNotice(n Notice, cause notice.Cause, ended bool) string {
	if cause.IsDelay() {
		return s.explainDelay(n, cause)
	}
	subject := noticeSubject(s, n)
	records := counted(n.Count, "record")
	if text := sqlNotices[cause]; text != "" && s.isSQL() {
		return fmt.Sprintf(text, subject, records)
	}
	switch cause {
	case notice.Late:
		return s.explainLate(n)
	case notice.DelayedDropped:
		return fmt.Sprintf("%s dropped %s that came out of order by deduplicate.within or more. "+
			"Such a record may not be a duplicate. "+
			"Give the source a time whose disorder and idle cover the delay.", subject, records)
	case notice.DelayedJoined:
		return fmt.Sprintf("%s took %s behind the watermark. Such a record misses the matches whose intervals have closed. "+
			"Cover the delay with %s.", subject, records, s.worded("time.disorder", "the WATERMARK"))
	case notice.DelayedPassed:
		return fmt.Sprintf(
			"%s passed %s that came out of order by deduplicate.within or more. Such a record may be a duplicate "+
				"whose key has expired. Raise deduplicate.within, or cover the delay with time.disorder and time.idle.",
			subject, records)
	case notice.LeftBeforeMatch:
		return s.explainNoMatch(n, ended)
	case notice.Dropped:
		return fmt.Sprintf("%s dropped %s with an error. Set on_error to dead_letter to keep such records.", subject, records)
	case notice.DeadLetter:
		return fmt.Sprintf("%s sent %s with an error to the dead-letter topic. weir dlq list shows the errors.",
			subject, records)
	case notice.Unmatched:
		return fmt.Sprintf("%s dropped %s without a match. A left join keeps those of the left side, and a full join "+
			"those of both (join.type).", subject, records)
	case notice.UnmatchedKept:
		return fmt.Sprintf("%s emitted %s without a match, with null for the other side.", subject, records)
	case notice.TopCut:
		return fmt.Sprintf("%s left %s out of its lists, which are limited by top.n.", subject, counted(n.Count, "row"))
	case notice.MatchCut:
		return fmt.Sprintf("%s discarded the partial matches that began with %s, because their key had reached "+
			"match.limit. Results may be missing. Raise the limit, or shorten within.", subject, records)
	}
	return s.explainWindowNotice(n, cause, subject)
}

// explainWindowNotice explains the notices about windows that lack some of their records.
func (s *Status) explainWindowNotice(n Notice, cause notice.Cause, subject string) string {
	switch cause {
	case notice.WindowCut:
		return fmt.Sprintf("%s received %s for windows that were open when a source started or the query was "+
			"added. It skips those windows, because they would be partial. To write them, set %s before they close.",
			subject, counted(n.Count, "record"), s.partialWindows())
	case notice.WindowSkipped:
		return fmt.Sprintf("%s did not write %s of windows that were open when a source started or the query "+
			"was added, and would be partial. To get them whole, let the source start before those windows, and "+
			runRebuild+" To write partial rows, set %s.", subject, counted(n.Count, "row"), s.partialWindows())
	case notice.WindowPartial:
		return fmt.Sprintf("%s wrote %s of windows that may be partial: their other records were deleted, "+
			"skipped, read before the operator was added, or lie after --until. Do not rely on those rows.",
			subject, counted(n.Count, "row"))
	}
	return s.explainInputNotice(n, cause, subject)
}

// explainInputNotice explains the notices about the times, keys and types of the input.
func (s *Status) explainInputNotice(n Notice, cause notice.Cause, subject string) string {
	records := counted(n.Count, "record")
	switch cause {
	case notice.LateChange:
		return fmt.Sprintf("%s left %s of a table out of windows that had closed. %s To follow every change, group "+
			"by a period without a window.", subject, counted(n.Count, "change"), s.longerWindows())
	case notice.LateRemoval:
		return fmt.Sprintf("%s saw %s replaced or deleted after a window had closed. The results of such a window "+
			"still count the old row. %s If old deletes are replayed with new timestamps, set %s.",
			subject, counted(n.Count, "row"), s.longerWindows(),
			s.worded("time.deletes: partition", "'weir.time.deletes' = 'partition' on the table"))
	case notice.FailedInCopy:
		return fmt.Sprintf("%s left out %s that it could not process. The job runs this operator twice, once "+
			"sorted by event time, and only the other run writes dead letters and warns of drops.", subject, records)
	case notice.Epoch:
		return fmt.Sprintf("%s read %s with an event time in 1970, probably seconds read as milliseconds. "+
			"Set sources.%s.unit to the "+
			"unit of time.from, such as s. Without time.from, the producer must write Kafka timestamps in "+
			"milliseconds.", subject, records, n.Node)
	case notice.EncodingInDoubt:
		return fmt.Sprintf("%s read %s with a time or a decimal whose encoding is in doubt. Declare the column as in "+
			"the database, with its precision, such as TIME(3) or TIMESTAMP(6). "+
			"Set encoding.time and encoding.decimal (in SQL, 'weir.encoding.time' and "+
			"'weir.encoding.decimal') to the connector's time.precision.mode and decimal.handling.mode.",
			stepname.Owner(n.Node), records)
	case notice.TimeReplaced:
		return fmt.Sprintf("%s read %s with a missing, invalid or far future time. TTLs count such a record "+
			"at the latest time of its partition. Correct the producer, or the expression of the time.", subject, records)
	case notice.FutureTime:
		return fmt.Sprintf("%s read %s with a time in the future, among records with the right time. Such a record "+
			"raises no watermark. Correct the clock of its producer.", subject, records)
	case notice.ClockSkew:
		return fmt.Sprintf("%s took %s from sources whose clocks disagree. It reads a backlog unsorted, and keeps "+
			"rows beyond their TTL. Rows may have expired early before it found that out. Check the time zone of each "+
			"WATERMARK column or time.from, and the delay of its producer.", subject, records)
	case notice.HistoryMixed:
		return fmt.Sprintf("%s took %s while its sources were more than a TTL apart, because one of them gets old "+
			"records. The state of one record expires before another that far away can match it. To prevent that, "+
			"raise the TTL, or give all these tables a WATERMARK on the same clock.", subject, records)
	case notice.VersionExpired:
		return fmt.Sprintf("%s found no version of its table for %s, because it keeps versions only for %s. "+
			"Matches may be missing. Raise that setting.",
			subject, counted(n.Count, "row"), s.worded("join.history", "the state TTL"))
	case notice.TableBehind:
		return fmt.Sprintf("%s read %s without waiting for the tables of lookups, because those had not caught up "+
			"after 10s. Such a record can miss a new row or find an old one. Check the lag and the partition "+
			"leaders of the tables.", subject, records)
	case notice.DeletionForgotten:
		return fmt.Sprintf("%s stopped keeping %s early, because its table changed too fast. A record that was "+
			"written just before such a deletion can miss its row. Delete more slowly, or join by event time.",
			subject, counted(n.Count, "deleted row"))
	case notice.NullKeyPart:
		return fmt.Sprintf("%s received %s with a null part in the key, or an empty key. "+
			"deduplicate takes nulls as equal, so it may drop unrelated records. "+
			"Check the names of the fields in key, or route such records around the operator.", subject, records)
	case notice.FieldNulled:
		return fmt.Sprintf("%s read %s with a field that does not fit its type, and made that field null. Check the "+
			"types of the fields, and the producer.", stepname.Owner(n.Node), records)
	case notice.RankedAsText:
		return fmt.Sprintf(`%s ranks numbers as text, so "9" is greater than "10". Keys and quoted numbers are strings; `+
			"convert them in top.by, min or max with int() or decimal(), or write key: NAME as int.", subject)
	case notice.KafkaKeyKept:
		return subject + " stores rows under Kafka keys that are not their PRIMARY KEY, because the job began " +
			"that way. Rows with the same Kafka key are merged, and sinks may get wrong keys. To correct that, " +
			runRebuild + " If the results are right, give the table 'weir.primary_key' = ''."
	case notice.KeyShared:
		return fmt.Sprintf("%s found %s with several rows, and passed on only the latest row of each. To keep all rows, "+
			"add the columns that tell them apart to the key of the sink.", subject, counted(n.Count, "key"))
	case notice.DeleteUnknown:
		return fmt.Sprintf("%s did not pass on %s of a row that the job has never read. That is normal in a compacted "+
			"topic, or if the row fails a filter. If another program has loaded such a row into the sink's table, "+
			"delete it there.", subject, counted(n.Count, "delete"))
	case notice.KeyMoved:
		return fmt.Sprintf("%s read %s whose key is also in another partition, as happens after partitions are added. "+
			"The later Kafka timestamp wins, so the clocks of the producers must agree.", subject, records)
	}
	return s.explainSinkNotice(n, cause, subject)
}

// explainSinkNotice explains the notices about rows that a sink writes early, late or never.
func (s *Status) explainSinkNotice(n Notice, cause notice.Cause, subject string) string {
	switch cause {
	case notice.UnsettledHeld:
		return fmt.Sprintf("%s delayed %s to a later checkpoint, because a service, a large join or the backlog of "+
			"a TTL had not yet produced all results of an input record. For a service or a join, the input pauses "+
			"unless a service is down. Make that step faster, or set %s to write intermediate results.",
			subject, counted(n.Count, "write"), s.emit("every_update"))
	case notice.UnsettledWritten:
		return fmt.Sprintf("%s wrote %s that may be intermediate results, because a service, a large join or the "+
			"backlog of a TTL kept a change incomplete for 30 seconds, or the rows exceeded their disk space. Later "+
			"checkpoints correct them. Raise parallelism, or let the job catch up.", subject, counted(n.Count, "row"))
	case notice.DeletedEarly:
		return fmt.Sprintf("%s wrote %s before it knew whether the row would return, because a change stayed "+
			"incomplete for 30 seconds, or the tombstones exceeded their disk space. If the row returns, a database "+
			"has deleted it in between. Raise parallelism.", subject, counted(n.Count, "tombstone"))
	case notice.WrittenInParts:
		return fmt.Sprintf("%s wrote %s in transactions that did not end at a settled checkpoint, so a query could "+
			"see a part of a change. Later transactions complete it. If a checkpoint was too large, shorten "+
			"checkpoint.interval or raise the sink's timeout. Otherwise none had settled, or a partition was unreadable.",
			subject, counted(n.Count, "record"))
	case notice.ErrorReplaced:
		return fmt.Sprintf("%s could not process %s that later input replaced before the checkpoint. "+
			"on_error applies once such a row stays. Correct the producer, or guard the expression.",
			subject, counted(n.Count, "row"))
	case notice.NullDropped:
		return fmt.Sprintf("%s dropped %s with null in a NOT NULL column, as 'table.exec.sink.not-null-enforcer' "+
			"asks. Use COALESCE to keep such rows, or WHERE to drop them without this notice.",
			subject, counted(n.Count, "row"))
	}
	return ""
}

// counted returns n with a noun in the singular or the plural.
func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// operator returns the status of the named step, or the zero value if there is none.
func (s *Status) operator(name string) Operator {
	if i := slices.IndexFunc(s.Operators, func(o Operator) bool { return o.Operator == name }); i >= 0 {
		return s.Operators[i]
	}
	return Operator{}
}

// A running join is reported as never matching after minUnmatched records without a match, or once it
// has received that many with minPerSide on each side.
const minUnmatched, minPerSide = 100, 10

// explainNoMatch describes a join that has had no match in any subtask. left counts its left
// records. It returns "" once the join has had a match. Unless the input has ended, it also returns
// "" while there are too few records to judge by, or while a table of the join is still loading.
func (s *Status) explainNoMatch(left Notice, ended bool) string {
	count := func(cause notice.Cause) int64 { return s.notice(left.Node, cause).Count }
	right := count(notice.RightBeforeMatch)
	enough := count(notice.Unmatched)+count(notice.UnmatchedKept) >= minUnmatched ||
		left.Count+right >= minUnmatched && min(left.Count, right) >= minPerSide
	if count(notice.FirstMatch) > 0 || !ended && (!enough || s.awaitsTable(left.Node)) {
		return ""
	}
	advice := s.worded("Keys match by their text, so look for quotes, other types or a missing key_format.",
		"Check the columns in ON, and the 'key.format' of the tables.")
	return fmt.Sprintf("%s has had no match among %s and %s. %s A join by time also needs event times that fit.",
		s.StepName(left.Node), counted(left.Count, "left record"), counted(right, "right record"), advice)
}

// awaitsTable reports whether a table that feeds a step is loading.
func (s *Status) awaitsTable(step string) bool {
	return slices.ContainsFunc(s.operator(step).Sources, func(source string) bool {
		c := s.clock(source)
		return c != nil && slices.ContainsFunc(c.Partitions, func(p PartitionClock) bool { return p.Loading })
	})
}
