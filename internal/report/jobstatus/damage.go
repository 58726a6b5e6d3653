package jobstatus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Damage is a known fault in the results, which no repair has covered and nobody has acknowledged.
type Damage struct {
	// ID is the argument of weir acknowledge.
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	Text string    `json:"text"`
	// Topics are the affected outputs. Rebuild has those that weir rebuild can correct.
	Topics  []string `json:"topics,omitempty"`
	Rebuild []string `json:"rebuild,omitempty"`
	// Reload names the input table whose reload can correct the topics, or is empty.
	Reload string `json:"reload,omitempty"`
	// LateRecords counts the records that have come too late, if that is the damage. A rebuild needs
	// CountLateSeconds as the value of --count-late.
	LateRecords      int64   `json:"late_records,omitempty"`
	CountLateSeconds float64 `json:"count_late_seconds,omitempty"`
}

// Redrivable counts the records that wait for weir dlq redrive.
type Redrivable struct {
	// Sink names the sink whose table of rejects has the records. It is absent for dead letters.
	Sink  string `json:"sink,omitempty"`
	Count int64  `json:"count"`
}

// damagedResults describes the latest damage, and gives the commands that end all of it.
func damagedResults(s *Status) *Diagnosis {
	if len(s.Damage) == 0 {
		return nil
	}

	var ids, rebuild, reload []string
	for _, d := range s.Damage {
		ids, rebuild = append(ids, d.ID), append(rebuild, d.Rebuild...)
		if d.Reload != "" && !slices.Contains(reload, d.Reload) {
			reload = append(reload, d.Reload)
		}
	}
	slices.Sort(rebuild)

	text := "Results are damaged: " + s.Damage[len(s.Damage)-1].Text + "."
	if len(ids) > 1 {
		text += fmt.Sprintf(" The job has %s.", counted(int64(len(ids)-1), "earlier incident"))
	}
	if len(rebuild) > 0 {
		text += " To correct the rows, run weir rebuild FILE --also " + strings.Join(slices.Compact(rebuild), ",") +
			countLateFlag(s.Damage) + "."
	}
	if len(reload) > 0 {
		text += " If the topic is compacted, or has a truncate or a complete new snapshot, " +
			"run weir rebuild FILE --reload " + strings.Join(reload, ",") + "."
	}
	if slices.ContainsFunc(s.Damage, func(d Damage) bool { return d.LateRecords > 0 }) {
		text += " If late records may be left out in future, set " +
			s.worded("on_late: drop in their source", "'weir.on_late' = 'drop' in their table") + "."
	}
	text += " To accept the results as they are, run weir acknowledge FILE " + strings.Join(ids, " ")
	return &Diagnosis{Level: Degraded, Text: text}
}

// countLateFlag returns the flag with which a rebuild counts the late records of all entries, or "".
func countLateFlag(all []Damage) string {
	var seconds float64
	for _, d := range all {
		if len(d.Rebuild) > 0 {
			seconds = max(seconds, d.CountLateSeconds)
		}
	}
	if seconds == 0 {
		return ""
	}
	return " --count-late=" + duration.Format(duration.RoundUp(exactly(seconds)))
}

// WithoutDamage returns the warnings that do not repeat an entry of s.Damage.
func (s *Status) WithoutDamage(warnings []string) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(w string) bool {
		return slices.ContainsFunc(s.Damage, func(d Damage) bool { return d.Text == w })
	})
}

// Describe returns one line about d.
func (d Damage) Describe() string {
	line := fmt.Sprintf("%s, %s: %s", d.ID, d.Time.UTC().Format(time.RFC3339), d.Text)
	if len(d.Topics) > 0 {
		line += "; it affects " + strings.Join(d.Topics, ", ")
	}
	return line
}

// Describe returns one line about r.
func (r Redrivable) Describe() string {
	if r.Sink == "" {
		return counted(r.Count, "dead letter") + " not redriven; see weir dlq list"
	}
	return counted(r.Count, "reject") + " not redriven; see weir dlq redrive --sink " + r.Sink
}
