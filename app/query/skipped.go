package query

import (
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
)

// skipped describes the records that a query leaves out or reads in part.
type skipped struct {
	// examples has the first example of each step and cause.
	examples map[string]string
}

// describe returns a line for each step and cause, with the count and an example. notices is where
// the job counts such records. The first example is kept, so that the line does not change with
// each refresh.
func (s *skipped) describe(f *feed, notices *notice.Registry) (lines []string) {
	const failed = "records with an error are left out"
	kinds := map[notice.Cause]string{
		notice.Late: "late records are left out", notice.Dropped: failed, notice.DeadLetter: failed,
		notice.MatchCut:    "partial matches beyond LIMIT ... PARTIAL MATCHES or 4MiB are left out",
		notice.LateChange:  "changes are left out of windows that had closed",
		notice.FieldNulled: "records have NULL for a field that does not fit its type",

		notice.VersionExpired: "rows are older than the TTL, and find no version of their table",
		notice.DelayedJoined:  "records were behind the watermark, and may have missed a match in a join",

		notice.EncodingInDoubt: "records have a value whose encoding is in doubt " +
			"(declare its precision as in the database, " +
			"and give the connector's modes in 'weir.encoding.time' and 'weir.encoding.decimal')",
	}
	if s.examples == nil {
		s.examples = map[string]string{}
	}
	for _, n := range notices.Read() {
		if kinds[n.Cause] == "" {
			continue
		}
		key := n.Node + " " + n.Cause.String()
		text := s.examples[key]
		if e, _ := notices.TakeExample(n.Node, n.Cause); e != nil && text == "" {
			text = "; for example"
			cause := e.Text
			if e.Source != notice.NoSource && f.sources[e.Source].Table != nil {
				text += " " + f.sources[e.Source].place(e.Partition, e.Offset)
				cause = f.sources[e.Source].causeAt(e.Offset, cause)
			}
			text += ": " + cause
		}
		s.examples[key], lines = text, append(lines, fmt.Sprintf("%s: %d%s", kinds[n.Cause], n.Count, text))
	}
	return lines
}
