// Package dev reads files of records and runs a pipeline on them. Run uses the engine of weir test
// (package offline) and returns the output. Options.Fill writes the records to an embedded broker
// instead, for the job of weir playground.
//
// An input file has either plain values or envelopes. An envelope is a JSON object that describes a
// whole record, such as {"key":"k","value":{"a":1}}. A live job is the real job of weir playground,
// which runs on the embedded broker.
package dev

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/task"
)

// Options of a run.
type Options struct {
	// Inputs holds the records of each input topic.
	Inputs map[string]*Input
	// Outputs are the topics to return.
	Outputs []string
	// Schemas decodes the records of the outputs. It may be nil.
	Schemas *trialschema.Schemas
	// Partitions is the number of partitions of each topic. An input topic gets more if a record in
	// its files names a higher partition.
	Partitions int32
	// Advance is how far the clock moves after the last record.
	Advance time.Duration
}

// Result is the outcome of a run.
type Result struct {
	// Records holds the committed records of each output topic, partition by partition. They are
	// as the job wrote them; see Options.Decode.
	Records map[string][]embedded.Record
	// Warnings are the job's warnings after the last record.
	Warnings []string
	// Summary tells which records were late, were dropped, found no partner in a join, or were cut
	// off at a limit, such as the length of a list.
	Summary []SummaryLine
}

// SummaryLine is one line of the summary.
type SummaryLine struct {
	notice.Line
	// Place is FILE:LINE of the input record that the line quotes as an example of its problem. It
	// is empty if the example is not a single input record.
	Place string
}

// JobError reports a job that has failed.
type JobError struct {
	Cause error
	// Place is FILE:LINE of the input record that caused the failure, if any.
	Place string
	// Summary is Result.Summary up to the error.
	Summary []SummaryLine
}

// Error returns the job's message, after the position of the record that caused it. If a row from
// an input file lacks its key, the likely cause is that --input reads only values, so the message
// tells how to give keys.
func (e *JobError) Error() string {
	text := "the job ended: " + e.Cause.Error()
	if r, ok := errors.AsType[*task.RecordError](e.Cause); ok && e.Place != "" &&
		errors.Is(r.Cause, scriptnames.ErrKeylessRow) {
		text += "\nweir: --input reads only values; for keys, use --records " + r.Source +
			`=FILE with lines such as {"key":{"id":1}, "value":{"id":1, "name":"a"}}`
	}
	if e.Place != "" {
		return e.Place + ": " + text
	}
	return text
}

// Failure returns the error of a job on o.Inputs that has ended with cause.
func (o Options) Failure(cause error) *JobError {
	e := &JobError{Cause: cause}
	if r, ok := errors.AsType[*task.RecordError](cause); ok && o.Inputs[r.Topic] != nil {
		e.Place = o.Inputs[r.Topic].place(int(r.Partition), int(r.Offset))
	}
	return e
}

// DeadLetter explains a record of a dead-letter topic.
type DeadLetter struct {
	// Place is FILE:LINE of the input record, or TOPIC/PARTITION/OFFSET if it is from no file. It is
	// empty if no single input record is the cause.
	Place            string
	Operator, Reason string
	// Location is zero outside a SQL script.
	Location scriptnames.Location
}

// Explain reads the headers of a dead letter. It reports false if r has no weir.error header.
func (o Options) Explain(r embedded.Record) (DeadLetter, bool) {
	// The job appends its headers, starting with weir.error, after those of the input record.
	headers := map[string]string{}
	for _, h := range slices.Backward(r.Headers) {
		headers[h.Key] = string(h.Value)
		if h.Key == "weir.error" {
			place := o.place(headers["weir.topic"], headers["weir.partition"], headers["weir.offset"])
			// If the record is from no input file, its position in Kafka is shown instead. A
			// negative offset means that no single input record is the cause.
			if at := headers["weir.offset"]; place == "" && at != "" && at[0] != '-' {
				place = headers["weir.topic"] + "/" + headers["weir.partition"] + "/" + at
			}
			return DeadLetter{place, headers["weir.operator"], string(h.Value), deadletter.LocationOf(headers)}, true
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
