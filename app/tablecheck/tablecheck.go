// Package tablecheck compares the database tables, files and Iceberg tables of a job with their topics,
// for weir verify, and repairs the database tables, for weir rebuild. It connects each sink to Kafka.
// The sink has the rules.
package tablecheck

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/topology"
)

// Options describe a comparison of tables.
type Options struct {
	Kafka kafka.Options
	// Dir is the directory for temporary files. If it is not writable, that of the system is used.
	Dir string
	// Patience is how long to wait for a table that is behind its topic.
	Patience time.Duration
	// Repair also repairs the rows that differ.
	Repair bool
	// Since, unless it is zero, is the time from which a destination that appends must have the records.
	// IgnoresForeign lets it have rows without a record.
	Since          time.Time
	IgnoresForeign bool
	// Open returns a destination that is no table. If it is nil, only tables are compared.
	Open     func(*topology.SinkNode) destination.Destination
	Progress func(line string)
}

// Sinks returns the sinks that write a table of a database.
func Sinks(g *topology.Graph) []*topology.SinkNode {
	return slices.DeleteFunc(g.ReadingBack(), func(s *topology.SinkNode) bool {
		return topology.DestinationOf(s).Table == nil
	})
}

// Compare returns an output for each sink. Their schemas must be loaded. A table that cannot be
// compared, as when its database is down, is not checked. Only the end of ctx or a failure to
// connect to Kafka is an error.
func Compare(ctx context.Context, sinks []*topology.SinkNode, o Options) ([]verification.Output, error) {
	if len(sinks) == 0 {
		return nil, nil
	}
	client, err := scan.Open(ctx, o.Kafka)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	o.Dir = writable(o.Dir)

	outputs := make([]verification.Output, len(sinks))
	for i, sink := range sinks {
		outputs[i] = compare(ctx, client, sink, o)
	}
	// A foreign key refuses a row until its parent is back, and the parent's table may come later.
	for progressed := o.Repair && len(sinks) > 1; progressed && ctx.Err() == nil; {
		progressed = false
		for i, sink := range sinks {
			if first := outputs[i].Repair; first != nil && first.Refused > 0 {
				progressed = addRetry(first, compare(ctx, client, sink, o)) || progressed
			}
		}
	}
	return outputs, context.Cause(ctx)
}

// addRetry adds a further repair of a table to the first, and reports whether fewer rows are left.
func addRetry(first *verification.Repair, retry verification.Output) bool {
	r := retry.Repair
	if r == nil {
		return false
	}
	first.Written += r.Written
	first.Deleted += r.Deleted
	if r.Altered > first.Altered { // the retry has written the altered rows again
		first.Altered, first.FirstAlteration = r.Altered, r.FirstAlteration
	}
	if len(retry.Unchecked) > 0 && r.Written+r.Deleted == 0 || r.Refused >= first.Refused {
		return false
	}
	first.Refused, first.FirstRefusal = r.Refused, r.FirstRefusal
	return true
}

// writable returns dir if files can be created in it, and otherwise "".
func writable(dir string) string {
	if dir == "" || os.MkdirAll(dir, 0o750) != nil {
		return ""
	}
	f, err := os.CreateTemp(dir, "weir-probe-")
	if err != nil || errors.Join(f.Close(), os.Remove(f.Name())) != nil {
		return ""
	}
	return dir
}

func compare(ctx context.Context, client *scan.Client, sink *topology.SinkNode, o Options) verification.Output {
	target := topology.DestinationOf(sink)
	if target.Table == nil {
		return compareOther(ctx, client, sink, o)
	}
	empty := verification.Output{Kind: verification.Table, Name: nameOf(target.Table.Table), Topic: sink.Topic}
	result := empty
	if target.Table.RunsStatement() {
		result.Skip("the sink runs its own statement or DO UPDATE, so the rows need not equal its records")
		return result
	}
	if target.Table.KeepsRows {
		result.Skip("the sink leaves existing rows alone, so they need not equal its records")
		return result
	}

	o.Progress("comparing " + result.Label() + " with topic " + sink.Topic)
	log, err := openLog(ctx, client, sink)
	if err == nil {
		to := target.Open(destination.Env{Logger: slog.New(slog.DiscardHandler)})
		defer to.Close()
		err = log.compare(ctx, to.(sqltable.Comparer), o, &result)
	}
	if err != nil {
		empty.Repair = result.Repair
		empty.Skip("%v", err)
		return empty
	}
	return result
}

func nameOf(table sqltable.Name) string {
	if table.Schema == "" {
		return table.Table
	}
	return fmt.Sprintf("%s.%s", table.Schema, table.Table)
}
