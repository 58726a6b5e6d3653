package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/internal/report/printable"
)

// This file prints the reports of weir dlq. A cause is a group of dead letters from one step whose
// errors differ only in numbers and quoted values. To redrive a dead letter is to write its input
// record to the input topic again. A risk is a possible harm of doing so (dlq.Risk).

// writePrintableJSON writes v as JSON, and escapes the characters in the data of records that are
// not safe to print.
func writePrintableJSON(w io.Writer, v any) error {
	var b bytes.Buffer
	if err := writeJSON(&b, v); err != nil {
		return err
	}
	_, err := w.Write(printable.JSON(b.Bytes()))
	return err
}

// shownCauses limits the causes in the text of weir dlq list.
const shownCauses = 50

// writeListing prints the first shownCauses causes, and the totals of all causes.
func writeListing(w io.Writer, l *dlq.Listing) error {
	var b strings.Builder
	var count, redriven int
	for i, c := range l.Causes {
		count, redriven = count+c.Count, redriven+c.Redriven
		if i < shownCauses {
			writeCause(&b, c)
		}
	}
	fmt.Fprintf(&b, "%s with %s in %s; %d redriven\n",
		render.Count(count, "dead letter"), render.Count(len(l.Causes), "cause"),
		strings.Join(l.Topics, ", "), redriven)
	if len(l.Causes) > shownCauses {
		fmt.Fprintf(&b, "the %d largest causes are shown; --output json has all\n", shownCauses)
	}
	writeForeign(&b, l.Foreign)
	_, err := io.WriteString(w, b.String())
	return err
}

// writeCause prints one cause with an example. The text comes from records, so it is escaped for
// the terminal.
func writeCause(b *strings.Builder, c *dlq.Cause) {
	line := func(format string, args ...any) { b.WriteString(printable.Text(fmt.Sprintf(format, args...)) + "\n") }
	line("%s  %s: %s", c.ID, cmp.Or(c.Location.String(), c.Operator), c.Error)
	counts := fmt.Sprintf("%d in %s, %d redriven", c.Count, strings.Join(c.Topics, ", "), c.Redriven)
	if c.NoOrigin > 0 {
		counts += fmt.Sprintf(", %d without an input record", c.NoOrigin)
	}
	line("  count    %s", counts)
	line("  times    %s to %s", c.First.Format(time.RFC3339), c.Last.Format(time.RFC3339))
	if e := c.Example; e.Origin.Topic != "" {
		line("  example  %s, from %s", e.Position, e.Origin)
	} else {
		line("  example  %s", e.Position)
	}
	line("    error  %s", c.Example.Error)
	if c.Example.Key != "" {
		line("    key    %s", c.Example.Key)
	}
	line("    value  %s", c.Example.Value)
	line("")
}

// writeForeign notes that n records in the topics are not dead letters of this job.
func writeForeign(b *strings.Builder, n int) {
	if n > 0 {
		fmt.Fprintf(b, "ignored %s of another job or without the header weir.error\n", render.Count(n, "record"))
	}
}

// writeRedrive writes the report of a redrive. to is the value of --to, the topic that gets the
// records instead of their input topics. It is empty if they go back to the input topics.
func writeRedrive(w io.Writer, r *dlq.Report, to string) error {
	var b strings.Builder
	for _, risk := range r.Risks {
		label := "risk"
		if risk.Accepted {
			label = "accepted risk"
		}
		fmt.Fprintf(&b, "%s of %s for %s with cause %s: %s\n",
			label, riskNoun(risk.Name), render.Count(risk.Count, "dead letter"), risk.Cause,
			printable.Text(risk.Reason))
	}
	wrote, redriven := "wrote", "redriven"
	if r.DryRun {
		wrote, redriven = "would write", "to redrive"
	}
	for _, topic := range slices.Sorted(maps.Keys(r.Records)) {
		fmt.Fprintf(&b, "%s %s to %s", wrote, render.Count(r.Records[topic], "record"), topic)
		if to == "" {
			b.WriteString("; its other consumers see them a second time")
		}
		b.WriteString("\n")
	}
	for _, s := range r.Skipped {
		fmt.Fprintf(&b, "skipped %s, such as %s: %s\n", render.Count(s.Count, "dead letter"), s.Example, s.Detail)
	}
	count := r.Redriven
	// Dead letters were held back because a risk is not accepted, so the last line counts those.
	if r.Refused > 0 {
		count, redriven = r.Refused, "refused"
	}
	fmt.Fprintf(&b, "%s %s, %d redriven before\n", render.Count(count, "dead letter"), redriven, r.Before)
	writeForeign(&b, r.Foreign)
	_, err := io.WriteString(w, b.String())
	return err
}

// riskNoun returns the name of a risk in a form that can follow "risk of".
func riskNoun(name string) string {
	switch name {
	case dlq.Late:
		return "lateness"
	case dlq.Dropped:
		return "being dropped"
	}
	return name
}
