package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A result reaches its topic or its database only after its checkpoint. A lookup in a table that the job
// writes therefore misses the newest rows. This file finds such lookups. The compiler cannot, because
// only the text of the file tells that two URLs are the same if their variable is not set.

// ownRows has the findings about those lookups.
type ownRows struct {
	// refusals are for an inner join that drops the very records from which the job inserts its rows.
	// warnings are for an outer join of such records, and advice is for the other lookups.
	refusals, warnings, advice []topology.Fault
}

// findOwnRows checks all lookups of c, whose graph may be nil.
func (d *document) findOwnRows(c *Config) (found ownRows) {
	if c.Graph == nil {
		return found
	}
	for i := range c.Graph.Operators {
		o := &c.Graph.Operators[i]
		if topology.LooksUpOwnResults(c.Graph, o) {
			found.advice = append(found.advice, topology.Fault{Path: "operators." + o.Name, Message: "the lookup sees " +
				"its own results only after their checkpoint, so the records of a key until then all find the earlier row; " +
				"to count, to sum or to keep the first record, use an aggregate or a deduplication"})
		}
		if o.Spec == nil || !o.Spec.Arg("lookup").Given() || awaitsOwnRows(c, o.Spec.Arg("lookup").Get("retry")) {
			continue
		}
		for _, sink := range c.Graph.ReadingBack() {
			if mayBe, is := d.writesTableOf(c, sink, o); mayBe {
				found.add(c, o, sink, is)
			}
		}
	}
	return found
}

// commitDelay returns how long a result may wait for its checkpoint, if a lookup is full.
func commitDelay(c *Config) time.Duration {
	switch {
	case c.Checkpoint.Guarantee == "at_least_once":
		return 0
	case c.Checkpoint.Alignment == Unaligned:
		return c.Checkpoint.Interval
	}
	return c.Checkpoint.Interval + c.Graph.AlignmentTimeout(c.Checkpoint.AlignmentTimeout)
}

// awaitsOwnRows reports whether the section retry of a lookup outlasts the checkpoint of a row.
func awaitsOwnRows(c *Config, retry verb.Arg) bool {
	pause, pauseErr := duration.Parse(retry.Get("after").Text)
	times, timesErr := strconv.Atoi(retry.Get("times").Text)
	return pauseErr == nil && timesErr == nil && float64(pause)*float64(times) > float64(commitDelay(c))
}

// add adds the finding for a lookup with no retries, or too few. isCertain is false if sink may write
// another table of the same name.
func (found *ownRows) add(c *Config, lookup *topology.OperatorNode, sink *topology.SinkNode, isCertain bool) {
	g, table := c.Graph, topology.DestinationOf(sink).Table
	remedy, attempts := "to wait for a missing row", max(60, int(3*commitDelay(c).Seconds()))
	if lookup.Spec.Arg("lookup").Get("retry").Given() {
		remedy = "its retries must last longer than " + duration.Format(commitDelay(c)) + "; for that"
	}
	fault := func(effect string) topology.Fault {
		return topology.Fault{Path: "operators." + lookup.Name, Message: fmt.Sprintf(
			"the job also writes table %s, whose rows reach the database only after their checkpoint, so %s; "+
				"%s, write after SELECT: /*+ LOOKUP('table'='ALIAS', 'retry-predicate'='lookup_miss', "+
				"'retry-strategy'='fixed_delay', 'fixed-delay'='1s', 'max-attempts'='%d') */ (lookup.retry in YAML)",
			table.Table, effect, remedy, attempts)}
	}

	// A lookup that feeds the sink itself would wait in vain for its own row.
	writing := topology.StreamsBefore(g, sink.Topic)
	switch {
	case writing[lookup.Name]:
		found.advice = append(found.advice, topology.Fault{Path: "operators." + lookup.Name, Message: fmt.Sprintf(
			"the lookup sees the rows that it causes in table %s only after their checkpoint; to change a row by its "+
				"stored values, use ON CONFLICT DO UPDATE or 'weir.statement'", table.Table)})
	case !isCertain || !table.MayInsert() || !shareTopic(g, writing, topology.StreamsFeeding(g, lookup.From)):
		found.advice = append(found.advice, fault("this lookup can miss the newest ones"))
	case lookup.Spec.Arg("lookup").Get("type").Text == "left":
		found.warnings = append(found.warnings, fault("a record does not find the row that it adds"))
	default:
		found.refusals = append(found.refusals, fault("this join would drop each record that adds its own row"))
	}
}

// shareTopic reports whether two sets of streams both have a source of the same records. The tables of
// lookups do not count.
func shareTopic(g *topology.Graph, a, b map[string]bool) bool {
	return slices.ContainsFunc(g.Sources, func(first topology.SourceNode) bool {
		return a[first.Name] && !first.Awaited && slices.ContainsFunc(g.Sources, func(second topology.SourceNode) bool {
			return b[second.Name] && (first.Name == second.Name || first.Topic != "" && second.Reads(first.Topic))
		})
	})
}

// urlLogin matches the user and the password in a URL.
var urlLogin = regexp.MustCompile(`//[^/@]*@`)

// writesTableOf reports whether sink may write the database table of a lookup, and whether that is
// certain. It is not if the parameters of the URLs differ, or only one of the names has a schema.
func (d *document) writesTableOf(c *Config, sink *topology.SinkNode, lookup *topology.OperatorNode) (mayBe, is bool) {
	kind := sink.DestinationKey
	read := lookup.Spec.Arg("lookup").Get(kind)
	at := slices.IndexFunc(c.Spec.Sinks, func(s topology.SinkSpec) bool { return s.Name == sink.Name })
	if !read.Given() || at < 0 || topology.DestinationOf(sink).Table == nil {
		return false, false
	}

	address := func(path string, section verb.Arg) string {
		url := cmp.Or(section.Get("url").Text, d.written(path+"."+kind+".url"))
		_, place, _ := strings.Cut(urlLogin.ReplaceAllString(url, "//"), "//")
		return cmp.Or(place, url)
	}
	written := c.Spec.Sinks[at].Section(kind)
	readURL, writtenURL := address("operators."+lookup.Name+".lookup", read), address("sinks."+sink.Name, written)
	readName, writtenName := strings.ToLower(read.Get("table").Text), strings.ToLower(written.Get("table").Text)

	readDatabase, _, _ := strings.Cut(readURL, "?")
	writtenDatabase, _, _ := strings.Cut(writtenURL, "?")
	mayBe = readURL != "" && readDatabase == writtenDatabase && (readName == writtenName ||
		strings.HasSuffix(readName, "."+writtenName) || strings.HasSuffix(writtenName, "."+readName))
	return mayBe, readURL == writtenURL && readName == writtenName
}

// ownRowWarnings returns the warnings and the advice about those lookups.
func (d *document) ownRowWarnings(c *Config) (warnings, advice []Fault) {
	found := d.findOwnRows(c)
	for _, f := range found.warnings {
		warnings = append(warnings, d.locate(f))
	}
	for _, f := range found.advice {
		advice = append(advice, d.locate(f))
	}
	return warnings, advice
}
