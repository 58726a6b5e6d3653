package query

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/failedrow"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// RecordError is a record for which the query fails.
type RecordError struct {
	config.Fault
	// Tail is the command that shows the record, or empty.
	Tail string
}

// Error implements error.
func (e *RecordError) Error() string {
	if e.Tail == "" {
		return e.String()
	}
	return e.String() + "\nto see the record: " + e.Tail
}

// OperatorDecides marks the error as one that needs a person's intervention, so that the process
// exits with the same status as a job that fails on a record.
func (*RecordError) OperatorDecides() bool { return true }

// ErrInterrupted ends a query whose context has ended before its input. A query that follows its
// input ends without an error instead.
var ErrInterrupted = errors.New("the query was interrupted before the end of its input")

// answer runs the query and prints its result.
//
// In SQL, an aggregate without GROUP BY returns one row even for an empty input, such as a COUNT of
// 0. The aggregate operator writes nothing then. So each such aggregate has a probe, a further
// output that shows whether it has a row. If it has none, and the query reads its input to the end
// (Options.Final), the query runs again with SQL's row in place of the aggregate.
func (s *session) answer(ctx context.Context) error {
	local := &lower.Local{Empty: map[*relation.Group]bool{}}
	for {
		p, c, err := s.compile(local)
		if err != nil {
			return err
		}
		if err := s.standInForDatabase(ctx, p, c); err != nil {
			return err
		}
		e := &execution{session: s, pipeline: p, hasRow: map[string]bool{}, status: display.NewStatus(s.Progress)}
		if err := e.run(ctx, c); err != nil {
			return err
		}
		empty := slices.IndexFunc(p.Probes, func(probe lower.Probe) bool { return !e.hasRow[probe.Topic] })
		if empty < 0 || !s.Final {
			return e.result.finish()
		}
		local.Empty[p.Probes[empty].Group] = true
	}
}

// execution is one pass of a query over its input.
type execution struct {
	*session
	pipeline *lower.Pipeline
	feed     feed
	job      *offline.Job
	result   result
	status   *display.Status
	skipped  skipped
	// hasRow tells for the topic of each probe whether its aggregate has a row.
	hasRow map[string]bool
	// shown is the time of the last refresh, and committed is feed.records at the last checkpoint.
	shown     time.Time
	committed int64
}

// run executes the compiled query c, and then prints its warnings. The caller finishes the result,
// unless run returns an error. The end of ctx is the normal end of a live query, and no error.
func (e *execution) run(ctx context.Context, c *config.Config) error {
	defer e.feed.close()
	if err := e.start(ctx, c.Graph); err != nil {
		return err
	}
	defer e.job.Close()
	err := limitMemory(ctx, c.Memory.Limit, e.process)
	e.status.Clear()
	e.result.stop()
	// A live query has failed without being interrupted.
	if err != nil && ctx.Err() == nil && e.feed.live {
		_ = e.result.finish() // the rows so far stay visible, and err matters more
	}
	if failed, ok := errors.AsType[*task.RecordError](err); ok {
		return e.recordError(failed, failedrow.Of(err))
	}
	for _, text := range e.skipped.describe(&e.feed, &e.job.Stats(0).Notices) {
		e.Warn(text)
	}
	for _, unseen := range c.Graph.UnseenFields() {
		e.Warn(strings.TrimPrefix(unseen, "operators."))
	}
	if e.feed.live && ctx.Err() != nil {
		return nil
	}
	return err
}

// start opens a reader for each source, chooses how the result is printed, and starts the job.
func (e *execution) start(ctx context.Context, graph *topology.Graph) (err error) {
	partitions := topology.Partitions{}
	fills := graph.Fills()
	streams := offline.Streams{Source: &e.feed, Write: e.write}
	for _, source := range e.pipeline.Sources {
		if err := e.runInserts(ctx, source.Table); err != nil {
			return err
		}
		r, err := e.inputs.open(ctx, fills[source.Name], source.Table, &e.feed)
		if errors.As(err, new(mistake)) {
			e.report.Errorf(source.Table.Pos, "%v", err)
			return e.flush()
		} else if err != nil {
			return err
		}
		e.warnOfLaterStart(graph, r)
		e.feed.add(source, r)
		partitions[source.Name] = len(r.inboxes())
		if source.Loaded && source.Table != nil {
			streams.Tables = append(streams.Tables, source.Name)
		}
	}
	e.feed.now, e.shown, e.result = time.Now(), time.Now(), e.newResult()
	if first := e.script.Last[0].First; first != nil {
		e.result = &firstRows{result: e.result, order: first}
	}
	o := offline.Options{Graph: graph, Partitions: partitions, Start: e.feed.now, EveryUpdate: true}
	e.job, err = offline.StartStreaming(o, streams)
	return err
}

// warnOfLaterStart warns if a query with state leaves out the first records of a topic.
func (e *execution) warnOfLaterStart(graph *topology.Graph, r reader) {
	t, ok := r.(*topicReader)
	if !ok || !t.startsLater {
		return
	}

	for i := range graph.Operators {
		if graph.Operators[i].Keyed {
			e.Warn("'scan.startup.mode' leaves out earlier records of " + t.table.Name +
				", so totals and the first windows may be partial")
			return
		}
	}
}

// write takes the output of the job. Every topic but that of the result belongs to a probe.
func (e *execution) write(topic string, records []record.Record) {
	for i := range records {
		if topic == lower.ResultTopic {
			e.result.add(records[i].Key, records[i].Value)
		} else {
			e.hasRow[topic] = records[i].Value != nil
		}
	}
}

// process reads all inputs. The tables come first, so that a lookup finds their last rows.
func (e *execution) process(ctx context.Context) error {
	for _, loading := range []bool{true, false} {
		// All inputs will end, so the job may close its last windows once it has read them.
		if !loading && !e.feed.endless {
			e.job.End()
		}
		// A LIMIT may complete the result early. With Final, a query with probes still reads on,
		// because only the whole input shows whether an aggregate is empty.
		for !e.feed.done(loading) && (e.Final && e.pipeline.Probes != nil || !e.result.complete()) {
			if err := e.step(ctx, loading); err != nil {
				return err
			}
		}
		if err := e.job.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

const (
	// refreshInterval is the time between two updates of the output while records arrive.
	refreshInterval = 200 * time.Millisecond
	// checkpointRecords is the most input between two checkpoints, which remove expired state.
	checkpointRecords = 1 << 20
)

// step processes what the inputs have now, or waits a moment if they have nothing.
func (e *execution) step(ctx context.Context, loading bool) error {
	before := e.feed.batches
	ready, moved, err := e.feed.beginRound(ctx, loading)
	due := time.Since(e.shown) >= refreshInterval
	if ready {
		err = e.round(ctx, due)
	}
	switch {
	case err != nil, e.feed.done(loading):
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case due:
		return e.refresh()
	case !moved && e.feed.batches == before:
		pause(ctx, e.feed.awaited(loading))
	}
	return nil
}

// round lets the job process the inboxes. due is true if the output is refreshed next. It takes a
// checkpoint after checkpointRecords. A live query also takes one before a refresh, because some
// steps emit only at checkpoints.
func (e *execution) round(ctx context.Context, due bool) error {
	e.job.SetClock(e.feed.now)
	if err := e.job.Settle(ctx); err != nil {
		return err
	}
	if fresh := e.feed.records - e.committed; fresh >= checkpointRecords || due && e.feed.live && fresh > 0 {
		if err := e.job.Commit(ctx); err != nil {
			return err
		}
		e.committed = e.feed.records
	}
	return nil
}

// refresh shows the rows so far, the progress, and the warnings about records that were left out. A
// result that is redrawn in place on a terminal includes all three. Any other live query prints the
// warnings whenever a new step or cause appears among them.
func (e *execution) refresh() error {
	defer func() { e.shown = time.Now() }()
	progress, behind := e.feed.progress()
	known := len(e.skipped.examples)
	warnings := e.skipped.describe(&e.feed, &e.job.Stats(0).Notices)
	if err := e.result.show(append(warnings, progress)); err != nil || e.inPlace() {
		return err
	}
	e.status.Clear()
	if e.feed.live && len(e.skipped.examples) > known {
		for _, text := range warnings {
			e.Warn(text)
		}
	}
	if behind {
		e.status.Show(progress)
	}
	return nil
}

// recordError turns a record error of the job into a *RecordError at the clause of the script that
// has failed. The message names the input record, if there is one, and shows a derived row, such as
// that of a join.
func (e *execution) recordError(failed *task.RecordError, row failedrow.Row) error {
	at, _ := e.pipeline.Locate("operators." + failed.Operator)
	if at == 0 {
		at, _ = e.pipeline.Locate("sources." + failed.Operator)
	}
	owner := stepname.Owner(failed.Operator)
	names := scriptnames.Names{Items: map[string]scriptnames.Item{owner: e.pipeline.Item(owner, 0)}}
	message, tail := names.Explain(owner, failed.Cause).Error(), ""
	if row.Kind.IsDerived() && row.Text != "" {
		message += "; " + row.Text
	}
	for _, s := range e.feed.sources {
		if s.Name != failed.Topic || s.Table == nil {
			continue
		}
		subject := "the record at "
		if row.Kind.IsDerived() {
			subject = "a result of the record at "
		}
		message = subject + s.place(failed.Partition, failed.Offset) + " fails: " + message
		if r, ok := s.reader.(*topicReader); ok {
			tail = r.tailCommand(failed.Partition, failed.Offset)
		}
		// The types of a short, finite input were inferred from all its records, so it gets no hint.
		if s.Table.Inferred && (e.feed.live || e.feed.records > 1000) {
			message += "; if an inferred type is wrong, list the columns in CREATE TABLE"
		}
	}
	return &RecordError{e.fault(syntax.Error{Pos: at, Message: message}), tail}
}
