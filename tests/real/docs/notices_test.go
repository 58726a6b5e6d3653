package docs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
)

const noticesIntroduction = `# Notices

A job goes on when a record is late, finds no match or exceeds a limit, but it counts that record. A **notice** reports the count,
with its cause and the remedy.

A running job shows its notices in [´weir status´](../operate/monitoring.md), on the web page and in the log. Only the log shows
example records. ´weir dev´ ends with a summary of the notices. The counts start at zero whenever the job starts or recovers.

A notice does not affect the [verdict](../operate/monitoring.md#the-verdict) if a correct job causes it too, or if the job corrects it by itself.
A notice about a mistake in the job lasts. Any other notice affects the verdict for five minutes after its last record.

Each heading below is a value of the label ´cause´ in the [metrics](metrics.md). Its text is the message that Weir prints, here for
3 records of the table ´orders´ or the query ´totals´. For a pipeline in YAML, it names the keys of that file instead.
`

const delaysIntroduction = `
## Why a record is late

A record can be late only if it is behind the [watermark](../sql/windows.md#watermarks-and-late-records) of its partition.
The source counts why each such record was behind, and the remedy depends on that cause.
[´late´](#late) counts the records for which a window or a join had in fact closed.
`

// noticePages has, for each cause, the part of the manual that explains it.
var noticePages = map[notice.Cause]string{
	notice.Late:              "../sql/windows.md#which-records-are-late",
	notice.LateDropped:       "../sql/windows.md#which-records-are-late",
	notice.DelayedDropped:    "../sql/totals-and-rankings.md#deduplication",
	notice.DelayedPassed:     "../sql/totals-and-rankings.md#deduplication",
	notice.Disorder:          "../sql/windows.md#watermarks-and-late-records",
	notice.FastClock:         "time.md#fast-clocks",
	notice.Idleness:          "../sql/windows.md#quiet-partitions",
	notice.Added:             "time.md#added-partitions-and-sources",
	notice.Restored:          "../change/what-a-change-keeps.md#edits-of-a-source",
	notice.Dropped:           "../sql/errors.md#set-the-record-aside",
	notice.DeadLetter:        "../operate/dead-letters.md#redrive",
	notice.Unmatched:         "joins.md#keys",
	notice.UnmatchedKept:     "joins.md#keys",
	notice.TopCut:            "../sql/totals-and-rankings.md#rankings",
	notice.MatchCut:          "../sql/patterns.md#limits",
	notice.VersionExpired:    "joins.md#lookups-for-rows-that-change",
	notice.WindowCut:         "time.md#incomplete-windows",
	notice.WindowSkipped:     "time.md#incomplete-windows",
	notice.WindowPartial:     "time.md#incomplete-windows",
	notice.LateChange:        "time.md#windows-over-a-table",
	notice.LateRemoval:       "time.md#windows-over-a-table",
	notice.FailedInCopy:      "time.md#sorted-copies",
	notice.Epoch:             "time.md#the-event-time-of-a-record",
	notice.EncodingInDoubt:   "debezium-columns.md#times",
	notice.TimeReplaced:      "time.md#the-event-time-of-a-record",
	notice.FutureTime:        "time.md#fast-clocks",
	notice.ClockSkew:         "../sql/ttl.md#when-the-two-times-differ",
	notice.HistoryMixed:      "../sql/ttl.md#when-the-two-times-differ",
	notice.NullKeyPart:       "../sql/totals-and-rankings.md#deduplication",
	notice.RankedAsText:      "../sql/totals-and-rankings.md#rankings",
	notice.KeyMoved:          "joins.md#a-key-in-several-partitions",
	notice.DeleteDropped:     "../yaml/pipelines.md#sources-and-sinks",
	notice.DeleteUnknown:     "joins.md#deletes-of-rows-that-the-job-has-never-read",
	notice.FieldNulled:       "../connectors/formats.md#ignoring-parse-errors",
	notice.KafkaKeyKept:      "schemas.md#the-key-of-a-row",
	notice.KeyShared:         "../sql/changing-results.md#any-key",
	notice.DelayedJoined:     "joins.md#interval-joins",
	notice.TableBehind:       "exceptions.md#lookups-that-miss-a-row",
	notice.DeletionForgotten: "exceptions.md#lookups-that-miss-a-row",
	notice.UnsettledHeld:     "checkpoints.md#settled-checkpoints",
	notice.UnsettledWritten:  "checkpoints.md#settled-checkpoints",
	notice.DeletedEarly:      "../connectors/jdbc.md#deletes",
	notice.WrittenInParts:    "postgres.md#whole-checkpoints",
	notice.ErrorReplaced:     "../sql/errors.md#rows-that-change",
	notice.NullDropped:       "sql.md#settings",
	notice.LeftBeforeMatch:   "joins.md#keys",
}

// noticeRemarks has what a message does not tell. A cause without a message needs an entry.
var noticeRemarks = map[notice.Cause]string{
	notice.Late: "A second notice tells [why the records were late](#why-a-record-is-late), and what to change.",
	notice.LateDropped: "This counts the late records that `on_late` has dropped, and is part of the message of " +
		"[`late`](#late). To keep such records, set `'weir.on_late' = 'dead_letter'` and `'weir.late_topic'`.",
	notice.Unmatched: "In a join of two streams, a running job counts unmatched records only on a side that the join " +
		"emits. Counting the others would cost a write for each match.",
	notice.ClockSkew: "Only instances of earlier releases count this cause.",
	notice.DeleteDropped: "Only earlier releases count this cause, for a tombstone that lacks the fields of a " +
		"sink's key.",
}

// noticeEffects has the headings of the causes that are no delays, the most serious first.
var noticeEffects = []struct {
	effect  notice.Effect
	heading string
}{
	{notice.Loss, "Records are missing from the results"},
	{notice.Mistake, "The job probably has a mistake"},
	{notice.Suspect, "The results may not be what you expect"},
	{notice.Passing, "The job corrects this by itself"},
	{notice.Intended, "A correct job does this too"},
}

// TestNoticeReference ends with LeftBeforeMatch, because the later causes only feed its message.
func TestNoticeReference(t *testing.T) {
	text, byEffect := noticesIntroduction+delaysIntroduction, map[notice.Effect]string{}
	for cause := range notice.LeftBeforeMatch + 1 {
		if cause.IsDelay() {
			text += noticeSection(t, cause)
		} else {
			byEffect[cause.Effect()] += noticeSection(t, cause)
		}
	}
	for _, e := range noticeEffects {
		text += "\n## " + e.heading + "\n" + byEffect[e.effect]
		delete(byEffect, e.effect)
	}
	if len(byEffect) > 0 {
		t.Errorf("noticeEffects has no heading for %v", byEffect)
	}
	checkGenerated(t, "docs/reference/notices.md", strings.ReplaceAll(text, "´", "`"))
}

func noticeSection(t *testing.T, cause notice.Cause) string {
	message := noticeMessage(cause)
	if message+noticeRemarks[cause] == "" {
		t.Errorf("%s has neither a message nor an entry in noticeRemarks", cause)
	}

	text := fmt.Sprintf("\n### %s\n\n", cause)
	if message != "" {
		text += "> " + message + "\n\n"
	}
	return text + strings.TrimSpace(noticeRemarks[cause]+" See "+linkWithTitle(t, noticePages[cause], cause)) + ".\n"
}

// linkWithTitle returns a link from docs/reference whose text is the heading of the target.
func linkWithTitle(t *testing.T, target string, cause notice.Cause) string {
	file, anchor, found := strings.Cut(target, "#")
	if !found {
		t.Fatalf("noticePages has no section for %s", cause)
	}
	p := readPage(t, "docs/reference/"+file)
	for _, line := range p.prose {
		if m := heading.FindStringSubmatch(line); m != nil && anchorOf(m[1]) == anchor {
			return fmt.Sprintf("[%s](%s)", m[1], target)
		}
	}
	t.Fatalf("the section %s for %s does not exist", target, cause)
	return ""
}

// noticeMessage returns the text of a cause in the status of a SQL job with one source and one operator.
func noticeMessage(cause notice.Cause) string {
	node := "totals"
	if cause.IsDelay() || slices.Contains(sourceCauses, cause) {
		node = "orders"
	}
	operator := jobstatus.Operator{
		Operator: "totals", Place: "totals", RecordsIn: 1000, Late: 3, Sources: []string{"orders"},
	}

	status := jobstatus.Status{
		Operators: []jobstatus.Operator{operator},
		Clocks: []jobstatus.SourceClock{
			{Source: "orders", Time: &jobstatus.SourceTime{DisorderSeconds: 5, IdleSeconds: 10}},
		},
		Notices: []jobstatus.Notice{{Node: node, Cause: cause.String(), Count: 3, MaxSeconds: 60}},
	}
	return status.ExplainedNotices(true)[0].Text
}

// sourceCauses are counted by a source, like the delays.
var sourceCauses = []notice.Cause{
	notice.Epoch, notice.EncodingInDoubt, notice.TimeReplaced, notice.FutureTime, notice.KeyMoved, notice.FieldNulled,
	notice.KafkaKeyKept, notice.TableBehind, notice.DeleteUnknown,
}
