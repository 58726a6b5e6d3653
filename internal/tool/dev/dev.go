// Package dev runs a pipeline on files. It writes the records of each file to a topic of an
// in-process broker (package embedded), runs an instance until it has committed them all, and
// returns the output. StartLive leaves the instance running instead.
package dev

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/base/bounded"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/internal/tool/trialschema"
)

// Options of a run.
type Options struct {
	// Pipeline is the content of the pipeline file, and Name is its name in messages.
	Pipeline []byte
	Name     string
	// Group is the consumer group that shows the job's offsets, and Ledger is its ledger topic.
	Group, Ledger string
	// Inputs holds the records of each input topic.
	Inputs map[string]*Input
	// Outputs are the topics to return.
	Outputs []string
	// Schemas decodes the records of the outputs. It may be nil.
	Schemas *trialschema.Schemas
	// Partitions is the number of partitions of each topic. An input may name more.
	Partitions int32
	// Command runs an instance with the pipeline file that is appended to it.
	Command []string
	// Env is added to the instance's environment.
	Env []string
	// Status queries the instance whose HTTP API listens at address.
	Status func(ctx context.Context, address string) (Status, error)
	// Within limits the time until all input is committed.
	Within time.Duration
}

// Status is the part of a job's status that a run needs.
type Status struct {
	Running  bool
	Warnings []string
}

// Result is the outcome of a run.
type Result struct {
	// Records holds the committed records of each output topic.
	Records map[string][]embedded.Record
	// Warnings are the job's warnings after the last record.
	Warnings []string
	// Summary tells which records were late, dropped, unmatched or cut.
	Summary []SummaryLine
}

// SummaryLine is one line of the summary.
type SummaryLine struct {
	notice.Line
	// Place is FILE:LINE of the example. It is empty if no single input record is the example.
	Place string
}

// Run runs the pipeline on the inputs. If the job ends by itself, the error is a *JobError.
func Run(ctx context.Context, o Options) (*Result, error) {
	b, err := embedded.Start()
	if err != nil {
		return nil, err
	}
	defer b.Close()
	if err := o.fill(ctx, b, map[string]string{"retention.bytes": "-1"}); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "weir-dev-")
	if err != nil {
		return nil, fmt.Errorf("creating a directory for the instance: %w", err)
	}
	warnings, err := o.runJob(ctx, b, dir)
	summary, unread := o.summary(dir)
	if ended := new(JobError); errors.As(err, &ended) {
		ended.Summary = summary
	} else if err == nil {
		err = unread
	}
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return nil, err
	}
	records, err := o.results(ctx, b)
	return &Result{Records: records, Warnings: warnings, Summary: summary}, err
}

// summary reads the summary that the instance has left in dir.
func (o Options) summary(dir string) (summary []SummaryLine, err error) {
	lines, err := bounded.ReadSummary(summaryFile(dir))
	if err != nil {
		return nil, fmt.Errorf("reading the summary of the run: %w", err)
	}
	for _, l := range lines {
		line := SummaryLine{Line: l}
		if in := o.Inputs[l.Topic]; in != nil {
			line.Place = in.place(int(l.Partition), int(l.Offset))
		}
		summary = append(summary, line)
	}
	return summary, nil
}

// fill creates all topics and writes the inputs. retention holds the settings that limit their size.
func (o Options) fill(ctx context.Context, b *embedded.Broker, retention map[string]string) error {
	topicConfig := map[string]string{"retention.ms": "-1", "max.message.bytes": strconv.Itoa(embedded.MaxBatch)}
	maps.Copy(topicConfig, retention)
	if err := b.CreateTopic(o.Ledger, 1, map[string]string{"cleanup.policy": "compact"}); err != nil {
		return err
	}
	for _, topic := range o.Outputs {
		if err := b.CreateTopic(topic, o.Partitions, topicConfig); err != nil {
			return err
		}
	}
	for topic, in := range o.Inputs {
		if err := b.CreateTopic(topic, max(o.Partitions, int32(len(in.lines))), topicConfig); err != nil {
			return err
		}
		if err := b.Produce(ctx, topic, in.records); err != nil {
			return err
		}
	}
	return nil
}

func (o Options) results(ctx context.Context, b *embedded.Broker) (map[string][]embedded.Record, error) {
	all := make([][]embedded.Record, len(o.Outputs))
	g, reading := errgroup.WithContext(ctx)
	for i, topic := range o.Outputs {
		g.Go(func() (err error) {
			all[i], err = b.ReadCommitted(reading, topic)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	results := map[string][]embedded.Record{}
	for i, topic := range o.Outputs {
		o.Decode(ctx, topic, all[i])
		results[topic] = all[i]
	}
	return results, nil
}

// DeadLetter explains a record of a dead-letter topic.
type DeadLetter struct {
	// Place is FILE:LINE of the input record, or TOPIC/PARTITION/OFFSET if it is from no file. It is
	// empty if no single input record is the cause.
	Place            string
	Operator, Reason string
}

// Explain reads the headers of a dead letter. It reports false if r has no weir.error header.
func (o Options) Explain(r embedded.Record) (DeadLetter, bool) {
	// The job appends its headers, starting with weir.error, after those of the input record.
	headers := map[string]string{}
	for _, h := range slices.Backward(r.Headers) {
		if headers[h.Key] = string(h.Value); h.Key == "weir.error" {
			place := o.place(headers["weir.topic"], headers["weir.partition"], headers["weir.offset"])
			if at := headers["weir.offset"]; place == "" && at != "" && at[0] != '-' {
				place = headers["weir.topic"] + "/" + headers["weir.partition"] + "/" + at
			}
			return DeadLetter{place, headers["weir.operator"], string(h.Value)}, true
		}
	}
	return DeadLetter{}, false
}

// place returns FILE:LINE of an input record, or "" if there is no such record.
func (o Options) place(topic, partition, offset string) string {
	p, badPartition := strconv.Atoi(partition)
	at, badOffset := strconv.Atoi(offset)
	if in := o.Inputs[topic]; in != nil && badPartition == nil && badOffset == nil {
		return in.place(p, at)
	}
	return ""
}
