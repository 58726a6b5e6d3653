package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// column is one metric in the results table.
type column struct {
	title string
	of    func(result) float64
	// digits is the number of decimal places.
	digits int
	// better is -1 if lower values are better, 1 if higher ones are, and 0 if they are not ranked.
	better int
}

var intervalSeen = column{"interval seen, ms", func(r result) float64 { return r.Interval }, 0, 0}

// held is the factor by which the observed commit interval may exceed the configured one. Beyond
// it, the report says that Weir does not hold the interval.
const held = 1.1

// columns returns the workload's first column, and the others in which any run has a value.
func (r *report) columns() []column {
	all := r.possible()
	return append(all[:1], slices.DeleteFunc(all[1:], func(c column) bool {
		return !slices.ContainsFunc(r.results, func(one result) bool { return c.of(one) != 0 })
	})...)
}

// possible returns all columns that a workload can have, with its main metric first. The first
// character of the workload's ID tells its kind: 6 updates a large state, 7 kills a process, and 9
// measures latency. The others measure throughput.
func (s session) possible() []column {
	cpu := column{"CPU µs per record", func(r result) float64 { return r.CPU }, 2, -1}
	broker := column{"broker's CPU µs", func(r result) float64 { return r.BrokerCPU }, 2, -1}
	rate := column{"1000 records/s", func(r result) float64 { return r.Rate / 1000 }, 0, 1}
	checkpoint := column{"a checkpoint takes, s", func(r result) float64 { return r.Checkpoint }, 2, -1}
	memory := column{"peak MB", func(r result) float64 { return r.PeakMB }, 0, -1}
	others := column{"cores busy otherwise", result.others, 1, 0}
	if s.scales() {
		all := []column{cpu, broker, rate, intervalSeen, memory}
		for i := range all {
			all[i].better = 0 // every row is Weir
		}
		return all
	}
	switch s.Workload[0] {
	case '6':
		rate.digits, rate.better = 1, 0
		return []column{
			cpu, broker,
			{"bytes stored for each that changed", func(r result) float64 { return r.Durable / (8 + largeBytes) }, 2, -1},
			checkpoint,
			{"until all have acknowledged it, s", func(r result) float64 { return r.Acknowledged }, 2, -1},
			memory, rate, intervalSeen, others,
		}
	case '7':
		return []column{
			{"the victim's partitions without results, s", func(r result) float64 { return r.Back }, 1, -1},
			{"other partitions, s", func(r result) float64 { return r.First }, 1, -1},
		}
	case '9':
		return []column{
			{"p50 ms", func(r result) float64 { return r.P50 }, 0, -1},
			{"p99 ms", func(r result) float64 { return r.P99 }, 0, -1},
			{"p99.9 ms", func(r result) float64 { return r.P999 }, 0, -1},
			{"1000 records/s", func(r result) float64 { return r.Offered / 1000 }, 0, 1},
			{"cores", func(r result) float64 { return r.Cores }, 2, -1},
			{"the broker's cores", func(r result) float64 { return r.BrokerCores }, 2, -1},
			intervalSeen, memory,
			{"sent late by at most, ms", func(r result) float64 { return r.Late }, 0, 0},
			{"cores taken by the host", func(r result) float64 { return r.Stolen }, 2, 0},
		}
	}
	checkpoint.title = "mean checkpoint since the start, s"
	return []column{
		cpu, broker, rate, intervalSeen, memory, checkpoint,
		{"bytes stored per record", func(r result) float64 { return r.Durable }, 0, -1},
		{"exec to first commit, s", func(r result) float64 { return r.FirstCommit }, 2, -1},
		others,
		{"installed MB", func(r result) float64 { return s.Installed[r.System] }, 0, 0},
	}
}

// scales reports whether the rows are the steps of a scaling workload.
func (s session) scales() bool { return strings.HasPrefix(s.Workload, "scale") }

// paced reports whether the workload measures latency.
func (s session) paced() bool { return strings.HasPrefix(s.Workload, "9") }

// spread is the median, minimum and maximum of repeated runs.
type spread struct{ median, least, most float64 }

func newSpread(values []float64) spread {
	values = slices.Sorted(slices.Values(values))
	n := len(values)
	return spread{(values[(n-1)/2] + values[n/2]) / 2, values[0], values[n-1]}
}

func (s spread) text(digits int) string {
	if s.most == 0 {
		return "–"
	}
	if s.least == s.most {
		return fmt.Sprintf("%.*f", digits, s.median)
	}
	return fmt.Sprintf("%.*f (%.*f–%.*f)", digits, s.median, digits, s.least, digits, s.most)
}

// row has the runs of one system at one commit interval.
type row struct {
	system   string
	interval int64
	// good are the runs that count, and void is the number of the others.
	good []result
	void int
}

func (r *row) spread(c column) spread {
	var values []float64
	for _, one := range r.good {
		values = append(values, c.of(one))
	}
	return newSpread(values)
}

// behind reports whether latency kept growing in any run. The latency then depends on the length of
// the run, so its ratio to another system's is meaningless.
func (r *row) behind() bool {
	return slices.ContainsFunc(r.good, func(one result) bool { return one.Behind })
}

// rows groups the runs by system and interval. The longest interval comes first. Systems keep the
// order of the first repetition, which is their order in the workload.
func (r *report) rows() (all []*row) {
	for _, one := range r.results {
		at := slices.IndexFunc(all, func(o *row) bool { return o.system == one.System && o.interval == one.Asked })
		if at < 0 {
			at, all = len(all), append(all, &row{system: one.System, interval: one.Asked})
		}
		if one.Void != "" {
			all[at].void++
			continue
		}
		all[at].good = append(all[at].good, one)
	}
	slices.SortStableFunc(all, func(a, b *row) int { return cmp.Compare(b.interval, a.interval) })
	return all
}

// markdown returns the conditions of the runs, the table, and the metrics in which Weir loses.
func (r *report) markdown() string {
	var b strings.Builder
	records := "records"
	if r.Records > 0 {
		records = fmt.Sprint(r.Records, " records")
	}
	if r.Keys > 0 {
		records += fmt.Sprintf(" of %d keys", r.Keys)
	}
	facts := append([]string{r.Began.Format("2006-01-02"), records, r.Machine, r.circumstances()}, r.Versions...)
	b.WriteString(wrapped(facts) + "\n\n")
	if r.scales() {
		b.WriteString("| interval | with | runs | × the first |")
	} else {
		b.WriteString("| interval | system | runs | × Weir |")
	}
	for _, c := range r.columns() {
		b.WriteString(" " + c.title + " |")
	}
	b.WriteString("\n|" + strings.Repeat("---|", len(r.columns())+4) + "\n")
	rows := r.rows()
	for _, one := range rows {
		r.line(&b, one, r.base(rows, one.interval))
	}
	b.WriteString(r.losses(rows))
	b.WriteString(r.voids())
	return b.String()
}

// voids lists the void runs with their reasons.
func (r *report) voids() string {
	var b strings.Builder
	for _, one := range r.results {
		if one.Void != "" {
			reason, _, _ := strings.Cut(one.Void, "\n")
			fmt.Fprintf(&b, "- %s at %d ms: %.200s\n", one.System, one.Asked, reason)
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return "\nRuns that do not count:\n\n" + b.String()
}

// wrapped joins facts with commas, and wraps the lines.
func wrapped(facts []string) string {
	var b strings.Builder
	for i, line := 0, 0; i < len(facts); i++ {
		if line > 0 && line+len(facts[i]) > 130 {
			b.WriteString("\n")
			line = 0
		} else if i > 0 {
			b.WriteString(" ")
		}
		b.WriteString(facts[i] + ",")
		line += len(facts[i]) + 2
	}
	return strings.TrimSuffix(b.String(), ",") + "."
}

// base returns the row that others are compared with, or nil if it has no valid run.
func (r *report) base(rows []*row, interval int64) *row {
	if !r.scales() {
		return weirAt(rows, interval)
	}
	if len(rows[0].good) == 0 {
		return nil
	}
	return rows[0]
}

// weirAt returns Weir's row at an interval, or nil if it has no valid run.
func weirAt(rows []*row, interval int64) *row {
	at := slices.IndexFunc(rows, func(o *row) bool {
		return o.system == weir.name && o.interval == interval && len(o.good) > 0
	})
	if at < 0 {
		return nil
	}
	return rows[at]
}

// beats reports whether system has a better median in this column than weirs. weirs is Weir's row
// at the same interval, and may be nil. A row without a valid run cannot win, nor can a variant of
// Weir itself. A figure of 0 was not measured.
func (c column) beats(system, weirs *row) bool {
	if weirs == nil || len(system.good) == 0 || strings.HasPrefix(system.system, weir.name) {
		return false
	}
	theirs, ours := system.spread(c).median, weirs.spread(c).median
	return theirs > 0 && (theirs-ours)*float64(c.better) > 0
}

// losses names every figure in which Weir is not the best. It compares Weir's row at each interval
// with the other rows at that interval. It also names the intervals that Weir has exceeded by more
// than the factor held.
func (r *report) losses(rows []*row) string {
	var b strings.Builder
	for _, c := range r.columns() {
		for _, ours := range rows {
			var better []string
			for _, one := range rows {
				if one.interval == ours.interval && ours == weirAt(rows, one.interval) && c.beats(one, ours) {
					better = append(better, fmt.Sprintf("%s %.*f", one.system, c.digits, one.spread(c).median))
				}
			}
			if better != nil {
				fmt.Fprintf(&b, "- %s at %d ms, %.*f: %s\n",
					c.title, ours.interval, c.digits, ours.spread(c).median, strings.Join(better, ", "))
			}
		}
	}
	for _, ours := range rows {
		if ours == weirAt(rows, ours.interval) && ours.spread(intervalSeen).median > held*float64(ours.interval) {
			fmt.Fprintf(&b, "- it does not hold the interval of %d ms: %.0f\n", ours.interval, ours.spread(intervalSeen).median)
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return "\nWhere Weir loses:\n\n" + b.String()
}

// line writes the line of a system, in bold where it is better than Weir.
func (r *report) line(b *strings.Builder, system, weirs *row) {
	runs, interval := fmt.Sprint(len(system.good)), fmt.Sprint(system.interval, " ms")
	if system.void > 0 {
		runs += fmt.Sprintf(", %d void", system.void)
	}
	// The run was cut short, so the table tells how much of the input the figures cover.
	if len(system.good) > 0 && system.good[0].Done > 0 && system.good[0].Done < 1 {
		runs += fmt.Sprintf(", the first %d %% of the records", int(100*system.good[0].Done))
	}
	if system.interval == 0 {
		interval = "–"
	}
	// The ratio to Weir in the first column needs a valid run of both, and Weir must have kept up.
	times := "–"
	if first := r.columns()[0]; weirs != nil && !weirs.behind() && len(system.good) > 0 {
		times = fmt.Sprintf("%.1f", system.spread(first).median/weirs.spread(first).median)
	}
	if system.behind() {
		times = "fell behind"
	}
	fmt.Fprintf(b, "| %s | %s | %s | %s |", interval, system.system, runs, times)
	for _, c := range r.columns() {
		if len(system.good) == 0 {
			b.WriteString(" – |")
			continue
		}
		text := system.spread(c).text(c.digits)
		if c.beats(system, weirs) {
			text = "**" + text + "**"
		}
		b.WriteString(" " + text + " |")
	}
	b.WriteString("\n")
}

// circumstances describes the other load on the machine during the runs.
func (r *report) circumstances() string {
	var others, loads []float64
	for _, one := range r.results {
		if one.Void == "" {
			others, loads = append(others, one.others()), append(loads, one.Load)
		}
	}
	switch {
	case len(others) == 0:
		return "no run counts"
	case slices.Max(others) == 0:
		return "load average before a run " + newSpread(loads).text(1)
	}
	return fmt.Sprintf("cores busy with something else %s, load average before a run %s",
		newSpread(others).text(2), newSpread(loads).text(1))
}

// progress formats a run as a one-line progress message.
func (r *report) progress(one result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "W%s %s, %d ms:", r.Workload, one.System, one.Asked)
	for _, c := range r.possible() {
		fmt.Fprintf(&b, " %s %.*f;", c.title, c.digits, c.of(one))
	}
	return b.String() + " " + one.Void
}
