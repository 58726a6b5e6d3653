package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/spans"
)

// waitLines tells why the watermarks of operators are not further. Operators that wait for the same
// thing share a line.
func waitLines(sc Screen, s jobstatus.Status) (lines []string) {
	var waits []jobstatus.Wait
	operators := map[jobstatus.Wait][]string{}
	for _, o := range s.Operators {
		if o.Wait == nil {
			continue
		}
		if operators[*o.Wait] == nil {
			waits = append(waits, *o.Wait)
		}
		if name := s.StepName(o.Operator); !slices.Contains(operators[*o.Wait], name) {
			operators[*o.Wait] = append(operators[*o.Wait], name)
		}
	}
	for _, w := range waits {
		text := w.Text
		if !w.Reason.Ordinary() {
			text = sc.Paint(Yellow, text)
		}
		lines = append(lines, strings.Join(operators[w], ", ")+": "+text)
	}
	return lines
}

// noticeLines returns the notices, which explain what has happened to records, for example that
// they were dropped. It leaves out those about late records and about records that were behind
// their partition's watermark. The status has a line "late" for these, from
// jobstatus.SourceClock.Advice.
func noticeLines(sc Screen, s jobstatus.Status) (lines []string) {
	for _, n := range s.Notices {
		switch cause, known := notice.Parse(n.Cause); {
		case n.Text == "" || known && (cause == notice.Late || cause.IsDelay()):
		case n.Warning:
			lines = append(lines, sc.Paint(Yellow, n.Text))
		default:
			lines = append(lines, n.Text)
		}
	}
	return lines
}

// withViews adds a last column to a table whose rows begin with a step, if the job has a script.
func withViews(s jobstatus.Status, rows [][]string) [][]string {
	inScript := func(o jobstatus.Operator) bool { return o.Location.View != "" }
	if !slices.ContainsFunc(s.Operators, inScript) {
		return rows
	}

	wider := [][]string{append(rows[0], "VIEW OR TABLE")}
	for _, row := range rows[1:] {
		wider = append(wider, append(row, cmp.Or(s.LocationOf(row[0]).String(), "-")))
	}
	return wider
}

// operatorRows lists the steps of the plan. The columns about time appear only if a step has them.
func operatorRows(s jobstatus.Status) [][]string {
	rows := [][]string{{"OPERATOR", "IN", "OUT"}}
	timed := func(o jobstatus.Operator) bool { return o.Watermark.State != "" || o.BufferedBytes > 0 }
	wide := slices.ContainsFunc(s.Operators, timed)
	if wide {
		rows[0] = append(rows[0], "LATE", "BUFFERED", "WATERMARK", "HELD BY")
	}
	for _, o := range s.Operators {
		row := []string{o.Operator, humanize.Comma(o.RecordsIn), humanize.Comma(o.RecordsOut)}
		watermark, heldBy := "-", "-"
		if o.Watermark.State != "" {
			watermark = o.Watermark.String()
		}
		// The partition is -1 if no single partition holds the watermark back.
		if w := o.Wait; w != nil && w.Partition >= 0 {
			heldBy = fmt.Sprintf("%s partition %d", w.Source, w.Partition)
		}
		if timed(o) {
			row = append(row, humanize.Comma(o.Late), Size(o.BufferedBytes), watermark, heldBy)
		} else if wide {
			row = append(row, "-", "-", "-", "-")
		}
		rows = append(rows, row)
	}
	return rows
}

// clockRows lists the watermarks of the sources that have event time or are tables.
func clockRows(s jobstatus.Status) [][]string {
	rows := [][]string{{"TIME OF", "WATERMARK", "HELD BY", "MAX DISORDER", "DELAYED BY IDLENESS", "PARTITIONS"}}
	for _, c := range s.Clocks {
		heldBy, disorder := "-", "-"
		if c.HeldBy != nil {
			heldBy = fmt.Sprintf("partition %d", *c.HeldBy)
		}
		if c.Time != nil {
			disorder = humanize.Ftoa(c.Behind.MaxSeconds) + "s"
		}
		rows = append(rows, []string{
			c.Source, c.Watermark.String(), heldBy, disorder, humanize.Comma(c.DelayedByIdleness), conditionsText(c),
		})
	}
	return rows
}

// conditionsText lists the partitions in each condition, such as "idle 0-2; lagging 5".
func conditionsText(c jobstatus.SourceClock) string {
	partitions := map[string][]int{}
	for _, p := range c.Partitions {
		for _, name := range p.Conditions() {
			partitions[name] = append(partitions[name], int(p.Partition))
		}
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(partitions)) {
		parts = append(parts, strings.ReplaceAll(name, "_", " ")+" "+spans.Text(partitions[name]))
	}
	return cmp.Or(strings.Join(parts, "; "), "-")
}
