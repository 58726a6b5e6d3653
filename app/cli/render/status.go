package render

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file writes the full status of weir status --verbose. The short status, which is in
// summary.go, shares several of its lines and tables.

// Status writes all that is known of a job. before is an earlier status, from which Status computes
// the records per second. It may be nil.
func Status(w io.Writer, sc Screen, s jobstatus.Status, before *jobstatus.Status) error {
	var b strings.Builder
	line := lines(&b)
	heading(&b, sc, s)
	for _, u := range s.Unmerged {
		line("merging", "off for %s: %s", u.Topic, u.Text)
	}
	if s.AttemptReason != "" {
		line("attempt", "%d began %s ago: %s", s.Attempt, age(s, s.AttemptStarted), s.AttemptReason)
	}
	if s.Revision != "" {
		line("revision", "%s", s.Revision)
	}
	backlog(line, s)
	line("checkpoint", "%s, %d of at most %d in progress",
		committedText(s), len(s.Checkpoints.InProgress), s.Checkpoints.MaxInFlight)
	for _, p := range s.Checkpoints.InProgress {
		line("", "%d in %s for %s, acknowledged by %d of %d subtasks%s%s",
			p.ID, p.Phase, age(s, p.Since), len(p.Acknowledged), len(s.Subtasks),
			inFlightText(p), waitedFor(s, p))
	}
	line("transactions", "%s", transactionsText(s))
	line("store", "%s", storeText(s))
	certificates(line, s)
	if s.SavepointSchedule != nil {
		line("savepoints", "%s", scheduleText(sc, s.SavepointSchedule))
	}
	verifications(line, s)
	line("retries", "%s%s", countsText(allRetries(s)), lastRetry(s))
	throttles(line, s)
	line("restarts", "%s", countsText(s.Restarts))
	problems(line, sc, s)
	err := tables(&b, memberRows(s), sourceRows(s, before), clockRows(s),
		withViews(s, operatorRows(s)), withViews(s, serviceRows(s)), outputRows(s, before), deliveryRows(s),
		withViews(s, stateRows(s)), diskRows(s.Disks), channelRows(s))
	if err == nil {
		_, err = io.WriteString(w, b.String())
	}
	return err
}

// backlog writes the numbers of records that the job has fetched but not processed yet. The
// consumer lag does not include them.
func backlog(line func(name, format string, args ...any), s jobstatus.Status) {
	if n := s.Waiting(); n > 0 {
		line("waiting", "%s fetched and not processed, in addition to the lag", humanize.Comma(n))
	}
	for _, o := range s.Operators {
		if o.WaitingForTTL > 0 {
			line("waiting", "%s in %s until all partitions have reached their time, because a TTL depends on the order",
				humanize.Comma(o.WaitingForTTL), s.StepName(o.Operator))
		}
	}
}

// problems writes a line for everything that may need attention: failures, warnings, unavailable
// services, waiting watermarks, notices about records, input that retention threatens, and
// instances that are excluded, stopping or preloading state. A warning that is also in
// s.PastWarnings needs no action any more, so it is shown as a note.
func problems(line func(name, format string, args ...any), sc Screen, s jobstatus.Status) {
	for _, f := range s.Failures {
		line("failure", "%s ago, attempt %d, %s: %s", age(s, f.Time), f.Attempt, f.Cause, f.Error)
	}
	lastingLines(line, sc, s)
	for _, warning := range s.WithoutDamage(s.Warnings) {
		if slices.Contains(s.PastWarnings, warning) {
			line("note", "%s", warning)
		} else {
			line("warning", "%s", sc.Paint(Yellow, warning))
		}
	}
	for _, text := range outageLines(sc, s) {
		line("service", "%s", text)
	}
	for _, text := range waitLines(sc, s) {
		line("watermark", "%s", text)
	}
	for _, c := range s.Clocks {
		if c.Advice != "" {
			line("late", "%s", sc.Paint(Yellow, c.Advice))
		}
	}
	for _, text := range noticeLines(sc, s) {
		line("records", "%s", text)
	}
	for _, r := range s.Inputs {
		if r.Level != jobstatus.InputSafe {
			line("input", "%s", inputText(sc, r))
		}
	}
	for _, m := range s.Members {
		if m.LeftOut != "" {
			line("excluded", "%s: %s", m.Instance, m.LeftOut)
		}
		if m.Stopping {
			line("stopping", "%s: works on until its state is preloaded", m.Instance)
		}
		if m.Preload != nil {
			line("preload", "%s: %s", m.Instance, m.Preload)
		}
		if m.Preload != nil && m.Preload.Error != "" {
			line("warning", "%s", sc.Paint(Yellow, m.Instance+" cannot preload state: "+m.Preload.Error))
		}
	}
}

// tables writes each table that has rows, after an empty line.
func tables(b *strings.Builder, all ...[][]string) error {
	for _, rows := range all {
		if len(rows) > 1 {
			b.WriteString("\n")
		}
		if err := Table(b, rows); err != nil {
			return err
		}
	}
	return nil
}

// inputText describes needed input that retention has deleted, or will soon delete.
func inputText(sc Screen, r jobstatus.InputRisk) string {
	what, of := "the job is", "the last committed checkpoint"
	if r.Savepoint != "" {
		what, of = "savepoint "+r.Savepoint+" is", "it"
	}
	where := fmt.Sprintf("%s at %d of %s-%d, which begins at %d", what, r.Position, r.Topic, r.Partition, r.LogStart)
	if r.Level == jobstatus.InputGone {
		return fmt.Sprintf("%s %s: %s; a restore of %s stops at the gap", r.Source, sc.Paint(Red, "has a gap"), where, of)
	}
	left := ""
	if r.LeftSeconds != nil {
		left = fmt.Sprintf(" in %v or more",
			duration.Format(time.Duration(*r.LeftSeconds*float64(time.Second)).Round(time.Second)))
	}
	if r.Level == jobstatus.InputUrgent && r.Savepoint == "" {
		return fmt.Sprintf("%s %s%s: %s; raise the retention now", r.Source, sc.Paint(Red, "expires"), left, where)
	}
	return fmt.Sprintf("%s %s%s: %s", r.Source, sc.Paint(Yellow, "expires"), left, where)
}

// attemptText formats the attempt number. It returns "" until the job knows that number.
func attemptText(s jobstatus.Status) string {
	if s.Attempt == 0 {
		return ""
	}
	return fmt.Sprintf(", attempt %d", s.Attempt)
}

func stateColor(s jobstatus.State) int {
	switch s {
	case jobstatus.Running:
		return Green
	case jobstatus.Failed:
		return Red
	}
	return Yellow
}

func because(s jobstatus.Status) string {
	if s.Reason == "" {
		return ""
	}
	return "(" + s.Reason + ")"
}

func inFlightText(p jobstatus.InProgress) string {
	if !p.Unaligned {
		return ""
	}
	return ", unaligned with " + Size(p.InFlightBytes) + " in flight"
}

// waitedFor names the instances whose subtasks have not acknowledged a checkpoint.
func waitedFor(s jobstatus.Status, p jobstatus.InProgress) string {
	var late []string
	for _, m := range s.Members {
		for _, subtask := range m.Subtasks {
			if !slices.Contains(p.Acknowledged, subtask) && !slices.Contains(late, m.Instance) {
				late = append(late, m.Instance)
			}
		}
	}
	if len(late) == 0 {
		return ""
	}
	return ", waiting for " + strings.Join(late, ", ")
}

// memberRows lists the instances of a cluster.
func memberRows(s jobstatus.Status) [][]string {
	rows := [][]string{
		{"INSTANCE", "ROLE", "ADDRESS", "SUBTASK IDS", "PARTITIONS", "KEY GROUPS", "RECORDS", "REVISION", "VERSION"},
	}
	for _, m := range s.Members {
		var partitions int
		var records int64
		for _, p := range m.Partitions {
			partitions += len(p)
		}
		for _, t := range s.Subtasks {
			if slices.Contains(m.Subtasks, t.Subtask) {
				records += t.RecordsIn
			}
		}
		subtasks := strings.Trim(fmt.Sprint(m.Subtasks), "[]")
		rows = append(rows, []string{m.Instance, string(m.Role), m.Address, cmp.Or(subtasks, "none"),
			humanize.Comma(int64(partitions)),
			humanize.Comma(int64(m.KeyGroups)), humanize.Comma(records), cmp.Or(m.Revision, "?"), cmp.Or(m.Version, "?")})
	}
	return rows
}

// age formats the time from t until the status was taken.
func age(s jobstatus.Status, t time.Time) string {
	if t.IsZero() {
		return "?"
	}
	d := max(0, s.Time.Sub(t))
	switch {
	case d < time.Second:
		return duration.Format(d.Round(time.Millisecond))
	case d < time.Minute:
		return duration.Format(d.Round(100 * time.Millisecond))
	default:
		return duration.Format(d.Round(time.Second))
	}
}

func transactionsText(s jobstatus.Status) string {
	if len(s.Transactions) == 0 {
		return "none open"
	}
	oldest := slices.MinFunc(s.Transactions, func(a, b jobstatus.Transaction) int { return a.Since.Compare(b.Since) })
	return fmt.Sprintf("%d open, the oldest for %s of at most %v", len(s.Transactions), age(s, oldest.Since),
		duration.Format(time.Duration(s.TransactionTimeoutSeconds*float64(time.Second))))
}

func storeText(s jobstatus.Status) string {
	text := fmt.Sprintf("%s, %s repeated", cmp.Or(s.Store.Path, "?"), Count(int(s.Store.Retries), "write"))
	if s.Store.LiveBytes > 0 {
		text += fmt.Sprintf(", %s live, %s written", Size(s.Store.LiveBytes), Size(s.Store.WrittenBytes))
	}
	if s.Store.Error != "" {
		failing := "failing"
		if s.Store.InStateDir {
			failing = "state.dir failing"
		}
		text += fmt.Sprintf("; %s for %s: %s", failing, age(s, s.Store.FailingSince), s.Store.Error)
	}
	return text
}

// lastRetry describes the latest retried error, if it occurred within the last minute.
func lastRetry(s jobstatus.Status) string {
	if s.LastRetry == nil || s.Time.Sub(s.LastRetry.Time) > time.Minute {
		return ""
	}
	return fmt.Sprintf("; %s ago: %s", age(s, s.LastRetry.Time), s.LastRetry.Error)
}

// countsText lists counts by name, the largest first. A name that is a number is an error code.
func countsText[K ~string](counts map[K]int64) string {
	if len(counts) == 0 {
		return "none"
	}
	names := slices.SortedFunc(maps.Keys(counts), func(a, b K) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, n := range names {
		name := string(n)
		if code, err := strconv.ParseInt(name, 10, 16); err == nil {
			name = kafka.NameOfCode(int16(code))
		}
		parts = append(parts, fmt.Sprintf("%s × %s", name, humanize.Comma(counts[n])))
	}
	return strings.Join(parts, ", ")
}

// flow is what went through one source or output.
type flow struct {
	records, bytes, lag, partitions int64
	// stale is true if a partition is unavailable, so that lag is out of date.
	stale bool
}

func (f flow) lagText() string {
	if f.stale {
		return "unknown"
	}
	return humanize.Comma(f.lag)
}

// sourceFlows adds up the partitions of each input. The key is the name of the source and the
// topic.
func sourceFlows(s *jobstatus.Status) map[[2]string]flow {
	flows := map[[2]string]flow{}
	for _, p := range s.Sources {
		k := [2]string{p.Source, p.Topic}
		f := flows[k]
		flows[k] = flow{
			f.records + p.Records, f.bytes + p.Bytes, f.lag + p.Lag, f.partitions + 1, f.stale || p.UnavailableSeconds > 0,
		}
	}
	return flows
}

// outputFlows adds up what was written. The key is the name of the output and the topic.
func outputFlows(s *jobstatus.Status) map[[2]string]flow {
	flows := map[[2]string]flow{}
	for _, o := range s.Outputs {
		k := [2]string{o.Output, o.Topic}
		flows[k] = flow{records: flows[k].records + o.Records, bytes: flows[k].bytes + o.Bytes}
	}
	return flows
}

func sourceRows(s jobstatus.Status, before *jobstatus.Status) [][]string {
	rows := [][]string{{"SOURCE", "TOPIC", "PARTITIONS", "RECORDS", "BYTES", "LAG"}}
	rate := rates(&rows[0], s, before, sourceFlows)
	for _, f := range sorted(sourceFlows(&s)) {
		rows = append(rows, append([]string{f.key[0], f.key[1], humanize.Comma(f.partitions), humanize.Comma(f.records),
			Size(f.bytes), f.lagText()}, rate(f.key)...))
	}
	return rows
}

func outputRows(s jobstatus.Status, before *jobstatus.Status) [][]string {
	rows := [][]string{{"OUTPUT", "TOPIC", "RECORDS", "BYTES"}}
	rate := rates(&rows[0], s, before, outputFlows)
	for _, f := range sorted(outputFlows(&s)) {
		rows = append(rows, append([]string{f.key[0], f.key[1], humanize.Comma(f.records), Size(f.bytes)}, rate(f.key)...))
	}
	return rows
}

type keyedFlow struct {
	// key is the name of the source or output, and then the topic.
	key [2]string
	flow
}

func sorted(flows map[[2]string]flow) []keyedFlow {
	var list []keyedFlow
	for k, f := range flows {
		list = append(list, keyedFlow{k, f})
	}
	slices.SortFunc(list, func(a, b keyedFlow) int { return slices.Compare(a.key[:], b.key[:]) })
	return list
}

// rates adds a column of records per second to head if there is an earlier status. It returns a
// function that gives the column's cell for a row.
func rates(
	head *[]string, s jobstatus.Status, before *jobstatus.Status, flows func(*jobstatus.Status) map[[2]string]flow,
) func([2]string) []string {
	if before == nil || !s.Time.After(before.Time) {
		return func([2]string) []string { return nil }
	}
	*head = append(*head, "RECORDS/S")
	now, then, took := flows(&s), flows(before), s.Time.Sub(before.Time).Seconds()
	return func(k [2]string) []string {
		made := max(0, now[k].records-then[k].records) // a restart counts from 0 again
		return []string{humanize.Comma(int64(float64(made) / took))}
	}
}

// channelRows lists the edges, with how many of their channels are full. An edge is a connection in
// the plan over which subtasks exchange records, and a channel is its buffer between two subtasks.
// Full channels cause backpressure.
func channelRows(s jobstatus.Status) [][]string {
	rows := [][]string{{"EDGE", "CHANNELS", "FULL", "BYTES", "LIMIT", "FULLEST"}}
	type sum struct {
		channels, full, bytes, limit int64
		fullest                      jobstatus.Channel
	}
	sums := map[string]sum{}
	for _, c := range s.Channels {
		t, counts := sums[c.Edge], c.Counts()
		// An entry with Sum stands for several channels, so it cannot be the fullest one.
		if c.Sum == nil && c.Bytes > t.fullest.Bytes {
			t.fullest = c
		}
		sums[c.Edge] = sum{
			t.channels + counts.Channels, t.full + counts.Full, t.bytes + c.Bytes, t.limit + c.LimitBytes, t.fullest,
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		e := sums[name]
		rows = append(rows, []string{
			name, fmt.Sprint(e.channels), fmt.Sprint(e.full), Size(e.bytes), Size(e.limit), fullest(e.fullest),
		})
	}
	return rows
}

// fullest names the channel whose receiver is furthest behind.
func fullest(c jobstatus.Channel) string {
	if c.Bytes == 0 {
		return "-"
	}
	return fmt.Sprintf("subtask %d to %d, %s", c.From, c.To, Size(c.Bytes))
}

// Size returns a number of bytes with a binary unit.
func Size(bytes int64) string { return humanize.IBytes(uint64(max(0, bytes))) }
