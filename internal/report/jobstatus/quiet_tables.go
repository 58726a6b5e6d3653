package jobstatus

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/duration"
)

// By default, the watermark of a quiet table does not follow other tables, so a join by time waits
// for it. That is right if its producer is down, and needless if the table only changes rarely. Only
// the user knows which, so this file tells the user.

// timedTable sums up the clocks of one source with event time. A topic pattern has several.
type timedTable struct {
	clock *SourceClock
	// greatest is the greatest event time of any partition.
	greatest Watermark
	// quiet is true if all partitions have reported, and are idle.
	quiet bool
}

// timedTable returns the summary of the named source. Its clock is nil if it has no event time.
func (s *Status) timedTable(name string) timedTable {
	t := timedTable{quiet: true}
	for i := range s.Clocks {
		c := &s.Clocks[i]
		if c.Time == nil || subscription.SourceOf(c.Source) != name {
			continue
		}
		t.clock, t.quiet = c, t.quiet && len(c.Partitions) >= c.PartitionCount
		for _, p := range c.Partitions {
			t.quiet = t.quiet && p.Idle
			if p.Greatest.compare(t.greatest) > 0 {
				t.greatest = p.Greatest
			}
		}
	}
	return t
}

// isBehind reports whether the records of other allow a higher watermark than those of t do. The
// changes of a table that is read at the times of a stream have no results of their own, so they do
// not count against a stream that has had no record.
func (t timedTable) isBehind(other timedTable) bool {
	switch {
	case other.greatest.Time == nil:
		return false
	case t.greatest.Time == nil:
		return !other.clock.ReadAsOf
	}
	margin := exactly(other.clock.Time.DisorderSeconds - t.clock.Time.DisorderSeconds)
	return other.greatest.Time.Sub(*t.greatest.Time) > margin
}

// awaitedTables returns the quiet tables for which records wait in o, or in a step before it.
func (s *Status) awaitedTables(o *Operator) (names []string) {
	isForeign := func(source string) bool { return !slices.Contains(o.Sources, source) }
	holdsRecords := func(step Operator) bool {
		return step.BufferedBytes > 0 && len(step.Sources) > 1 && !slices.ContainsFunc(step.Sources, isForeign)
	}
	if len(o.WaitsFor) == 0 || !slices.ContainsFunc(s.Operators, holdsRecords) {
		return nil
	}

	var inputs []string
	for _, source := range o.Sources {
		inputs = append(inputs, subscription.SourceOf(source))
	}
	inputs = slices.Compact(inputs)
	for _, name := range o.WaitsFor {
		t := s.timedTable(name)
		isAhead := func(input string) bool { return t.isBehind(s.timedTable(input)) }
		if t.clock != nil && t.quiet && slices.ContainsFunc(inputs, isAhead) {
			names = append(names, name)
		}
	}
	return names
}

// quietTables finds the steps that wait for a quiet table, and names each such table.
func quietTables(s *Status) *Diagnosis {
	var tables []string
	steps := map[string][]string{}
	for i := range s.Operators {
		step := s.StepName(s.Operators[i].Operator)
		for _, name := range s.awaitedTables(&s.Operators[i]) {
			if steps[name] == nil {
				tables = append(tables, name)
			}
			if !slices.Contains(steps[name], step) {
				steps[name] = append(steps[name], step)
			}
		}
	}
	if tables == nil {
		return nil
	}

	var texts, remedies []string
	for _, name := range tables {
		t, state := s.timedTable(name), "has had no record"
		if t.greatest.Time != nil {
			state = "is quiet at the event time " + t.greatest.String()
		}
		texts = append(texts, fmt.Sprintf("The %s %s %s, which holds back %s.",
			s.worded("source", "table"), name, state, strings.Join(steps[name], ", ")))
		remedies = append(remedies, s.followRemedy(t.clock))
	}
	return &Diagnosis{
		Level: Degraded, Text: strings.Join(texts, " "),
		Advice: "If a producer is down, start it, and nothing is lost. " + strings.Join(remedies, " "),
	}
}

// followRemedy names the setting that lets a quiet table follow the others, and its price.
func (s *Status) followRemedy(c *SourceClock) string {
	name, idle := subscription.SourceOf(c.Source), duration.Format(exactly(c.Time.IdleSeconds))
	setting := s.worded("time.idle: "+idle, "'scan.watermark.idle-timeout' = '"+idle+"'")
	if c.Time.StatesFollow {
		setting = s.worded("time.follow: data", "'weir.time.follow' = 'data'")
	}
	return fmt.Sprintf("To go on without %s, give it %s; its records are then late if its producer pauses for "+
		"more than %s.", name, setting, idle)
}

// explainQuietTable returns the wait for an idle partition whose whole table is quiet, and does not
// follow the other tables that it meets. Otherwise it returns nil. holds is the start of the text.
func (s *Status) explainQuietTable(p sourcedPartition, holds string) *Wait {
	name := subscription.SourceOf(p.of.Source)
	if !p.of.Time.FollowTable || !s.timedTable(name).quiet {
		return nil
	}
	_, meetsOther := s.firstPartition(func(other sourcedPartition) bool {
		return subscription.SourceOf(other.of.Source) != name && s.meet(p, other)
	})
	if !meetsOther {
		return nil
	}
	return p.wait(WaitQuiet, "%s: all of %s is quiet, and only its own records move its watermark. %s",
		holds, name, s.followRemedy(p.of))
}
