package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// screenLines is the height of a standard terminal.
const screenLines = 24

// page is the text of a summary, in parts that can shrink.
type page struct {
	// head has the first lines, which always stay.
	head string
	// details are the lines after head, which fit may drop. totals has one line for each table that
	// has shrunk. Each entry ends with a line break.
	details, totals []string
	tables          []shrinkingTable
	// shrunk is true if something is left out.
	shrunk bool
}

// shrinkingTable is a table that one line can replace.
type shrinkingTable struct {
	rows [][]string
	// name and total are the two columns of the line that replaces the table.
	name, total string
}

// height returns the number of lines of the table, including the empty line before it. A table with
// only a header is not printed.
func (t shrinkingTable) height() int {
	if len(t.rows) < 2 {
		return 0
	}
	return len(t.rows) + 1
}

// height returns the number of lines that write prints, including the hint that something is left
// out.
func (p *page) height() int {
	n := strings.Count(p.head, "\n") + len(p.details) + len(p.totals)
	for _, t := range p.tables {
		n += t.height()
	}
	if p.shrunk {
		n++
	}
	return n
}

// fit replaces tables by their totals until the page fits on a screen, the longest table first. It
// then drops the last details.
func (p *page) fit() {
	for p.height() > screenLines {
		longest := slices.MaxFunc(p.tables, func(a, b shrinkingTable) int { return cmp.Compare(a.height(), b.height()) })
		switch i := slices.IndexFunc(p.tables, func(t shrinkingTable) bool { return t.name == longest.name }); {
		case longest.height() > 0:
			var b strings.Builder
			lines(&b)(longest.name, "%s", longest.total)
			p.totals, p.tables[i].rows = append(p.totals, b.String()), nil
		case len(p.details) > 0:
			p.details = p.details[:len(p.details)-1]
		default:
			return
		}
		p.shrunk = true
	}
}

func (p *page) write(w io.Writer) error {
	var b strings.Builder
	b.WriteString(p.head + strings.Join(slices.Concat(p.details, p.totals), ""))
	if p.shrunk {
		lines(&b)("more", "weir status --verbose shows what does not fit on one screen")
	}
	for _, t := range p.tables {
		if err := tables(&b, t.rows); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// summaryTables returns the tables of the short status, each with the total that can replace it.
// before is an earlier status for rates, or nil.
func summaryTables(s jobstatus.Status, before *jobstatus.Status) []shrinkingTable {
	var read, lag, written, delivered, undelivered, stored int64
	for _, p := range s.Sources {
		read, lag = read+p.Records, lag+p.Lag
	}
	for _, o := range s.Outputs {
		written += o.Records
	}
	for _, d := range s.Deliveries {
		delivered, undelivered = delivered+d.Records, undelivered+d.Lag
	}
	for _, o := range s.States {
		stored += o.StoredBytes
	}
	var spaces []string
	disks := fullestDisks(s.Disks)
	for _, d := range disks {
		spaces = append(spaces, d.Setting+" has "+jobstatus.DiskSpace(d))
	}

	counted := func(name string, rows [][]string, format string, args ...any) shrinkingTable {
		return shrinkingTable{rows, name, fmt.Sprint(len(rows)-1, ", ") + fmt.Sprintf(format, args...)}
	}
	const moved = "with %s records and a lag of %s"
	return []shrinkingTable{
		counted("instances", memberRows(s), "with %s", Count(len(s.Subtasks), "subtask")),
		counted("sources", sourceRows(s, before), moved, humanize.Comma(read), humanize.Comma(lag)),
		counted("outputs", outputRows(s, before), "with %s records", humanize.Comma(written)),
		counted("destinations", deliveryRows(s), moved, humanize.Comma(delivered), humanize.Comma(undelivered)),
		{storedRows(s), "stored state", Size(stored)},
		{diskRows(disks), "disks", strings.Join(spaces, "; ")},
	}
}
