package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// This file prints the results, dead letters and warnings of weir dev and weir playground. Other
// commands also use writeWarning and oneLine.

// outputBuffer is the size of the writes of a command that prints many records.
const outputBuffer = 64 << 10

// result is a record that the pipeline wrote, as --output json prints it. Key and Value are nil if
// the record has none.
type result struct {
	Topic   string            `json:"topic"`
	Key     *string           `json:"key"`
	Value   *string           `json:"value"`
	Headers map[string]string `json:"headers,omitempty"`
	// Timestamp and Partition are present if a sink of the topic sets them.
	Timestamp string `json:"timestamp,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
}

// attributes tells what the sinks of a topic set beside the key and the value.
type attributes struct {
	headers              []string
	timestamp, partition bool
}

// namesTopic reports whether sink s may write to topic, according to its keys topic, topics and
// topic_pattern. s has passed validation, so its pattern compiles.
func namesTopic(s *topology.SinkSpec, topic string) bool {
	keys := verb.Arg{Items: s.Routing}
	pattern, _ := subscription.Compile(keys.Get("topic_pattern").Text)
	listed := slices.ContainsFunc(keys.Get("topics").Items, func(a verb.Arg) bool { return a.Text == topic })
	return s.Topic == topic || listed || pattern.Matches(topic)
}

// attributesOf returns the attributes that any sink of a topic sets.
func attributesOf(spec topology.Spec, topic string) (a attributes) {
	for _, s := range spec.Sinks {
		if !namesTopic(&s, topic) {
			continue
		}
		keys := verb.Arg{Items: s.Encoding}
		for _, h := range keys.Get("headers").Items {
			a.headers = append(a.headers, h.Name)
		}
		a.timestamp = a.timestamp || keys.Get("timestamp").Given()
		a.partition = a.partition || keys.Get("partitioner").Given()
	}
	return a
}

// result returns the JSON form of r. It has all headers, including those that no sink sets.
func (a attributes) result(topic string, r *embedded.Record) result {
	line := result{Topic: topic, Key: text(r.Key), Value: text(r.Value), Headers: map[string]string{}}
	for _, h := range r.Headers {
		// The copy is never nil, so a header with a null value becomes "".
		line.Headers[h.Key] = *text(append([]byte{}, h.Value...))
	}
	if a.timestamp {
		line.Timestamp = r.Timestamp.UTC().Format(time.RFC3339Nano)
	}
	if a.partition {
		line.Partition = &r.Partition
	}
	return line
}

// column returns the attributes of r for the end of its line. It is empty if there are none.
func (a attributes) column(r *embedded.Record) string {
	var b strings.Builder
	if a.timestamp {
		b.WriteString("  timestamp=" + r.Timestamp.UTC().Format(time.RFC3339Nano))
	}
	if a.partition {
		fmt.Fprintf(&b, "  partition=%d", r.Partition)
	}
	for _, h := range r.Headers {
		if slices.Contains(a.headers, h.Key) {
			fmt.Fprintf(&b, "  headers.%s=%s", oneLine(h.Key), readable(h.Value))
		}
	}
	return b.String()
}

// writeResults writes one line for each record of the given topics. output is the value of
// --output.
func writeResults(
	w io.Writer, spec topology.Spec, topics []string, results map[string][]embedded.Record, output string,
) error {
	out := bufio.NewWriterSize(w, outputBuffer) // the table writes each cell and each gap by itself
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, topic := range topics {
		set := attributesOf(spec, topic)
		for _, r := range results[topic] {
			if output != "json" {
				fmt.Fprintf(table, "%s\t%s\t%s%s\n", topic, readable(r.Key), readable(r.Value), set.column(&r))
			} else if err := json.NewEncoder(out).Encode(set.result(topic, &r)); err != nil {
				return err
			}
		}
	}
	return cmp.Or(table.Flush(), out.Flush())
}

// readable returns bytes for the text output. Invalid UTF-8 and text with a C0 control character are
// in hexadecimal. Other characters that a terminal may act on are escaped as in weir tail.
func readable(b []byte) string {
	switch {
	case b == nil:
		return "-"
	case !utf8.Valid(b) || slices.ContainsFunc(b, func(c byte) bool { return c < ' ' }):
		return *text(b)
	case json.Valid(b):
		return string(printable.JSON(b))
	}
	return printable.Text(string(b))
}

// text returns b as text, in hexadecimal if it is not printable, or nil if b is nil.
func text(b []byte) *string {
	if b == nil {
		return nil
	}
	s := string(b)
	if !utf8.Valid(b) || strings.ContainsFunc(s, unicode.IsControl) {
		s = fmt.Sprintf("0x%x", b)
	}
	return &s
}

// writeDeadLetters writes one line per dead letter or late record, with its input line and the reason.
func writeDeadLetters(w io.Writer, spec topology.Spec, o dev.Options, results map[string][]embedded.Record) {
	dead, late := map[string]bool{}, map[string]bool{}
	for _, s := range spec.Sources {
		dead[s.DeadLetter], late[s.LateTopic] = true, true
	}
	for _, op := range spec.Operators {
		dead[op.DeadLetter] = true
	}
	for _, topic := range o.Outputs {
		for _, r := range results[topic] {
			d, ok := o.Explain(r)
			// Explain recognizes a dead letter or a late record by its header weir.error. Outside a
			// dead-letter or late topic, a record is an ordinary result even if it has that header.
			if !ok || !dead[topic] && !late[topic] {
				continue
			}
			kind := "dead letter" // in a topic that takes both kinds, the reason tells them apart
			if !dead[topic] {
				kind = "late record"
			}
			where := "operator " + d.Operator
			if d.Location.View != "" {
				where = d.Location.View + ", " + d.Location.WithinView()
			}
			fmt.Fprintf(w, "%s: %s: %s (%s, topic %s)\n",
				kind, cmp.Or(d.Place, "no single input record"), oneLine(d.Reason), oneLine(where), topic)
		}
	}
}

// writeWarnings writes each warning once.
func writeWarnings(w io.Writer, warnings []string) {
	for i, warning := range warnings {
		if !slices.Contains(warnings[:i], warning) {
			writeWarning(w, warning)
		}
	}
}

// writeSummary writes the summary of a run, which tells which records were late, dropped, unmatched
// or cut. Each line is followed by its example, if it has one.
func writeSummary(w io.Writer, summary []dev.SummaryLine) {
	if len(summary) > 0 {
		fmt.Fprintln(w, "summary:")
	}
	for _, line := range summary {
		level := "note"
		if line.Warning {
			level = "warning"
		}
		fmt.Fprintf(w, "  %s: %s\n", level, oneLine(line.Text))
		if parts := slices.DeleteFunc([]string{line.Place, oneLine(line.Example)},
			func(s string) bool { return s == "" }); len(parts) > 0 {
			fmt.Fprintf(w, "    example: %s\n", strings.Join(parts, ": "))
		}
	}
}

func writeWarning(w io.Writer, warning string) { fmt.Fprintln(w, "warning:", oneLine(warning)) }

// oneLine quotes a message that has control characters or invalid UTF-8, which come from records.
func oneLine(message string) string {
	if !utf8.ValidString(message) || strings.ContainsFunc(message, unicode.IsControl) {
		return strconv.Quote(message)
	}
	return message
}

// devNote returns a line that explains output which could surprise, or "". A SQL script that
// inserts only into blackhole tables has no sinks and prints nothing, and a sink with net changes
// prints more rows here than a job would write.
func devNote(g *topology.Graph) string {
	if len(g.Sinks) == 0 {
		return "note: a blackhole discards its rows; weir sql shows the rows of a query\n"
	}
	if netted := topology.NettedSinks(g); len(netted) > 0 {
		return "note: weir dev shows every intermediate row of " + strings.Join(netted, ", ") +
			"; a job writes only the net changes of each checkpoint\n"
	}
	return ""
}
