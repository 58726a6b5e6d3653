package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/lower"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/tool/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// RecordError is a record for which the query fails.
type RecordError struct{ config.Fault }

// Error implements error.
func (e *RecordError) Error() string { return e.String() }

// OperatorDecides gives the error the exit status of a job's record error.
func (*RecordError) OperatorDecides() bool { return true }

// changes returns the records that the query writes.
//
// An aggregate writes nothing for an empty input, where SQL has a row if there is no GROUP BY. With
// Final, the query then runs again with that row in place of the aggregate.
func (s *session) changes(ctx context.Context) ([]record.Record, error) {
	local := &lower.Local{Empty: map[*check.Group]bool{}}
	for {
		p, c, err := s.compile(local)
		if err != nil {
			return nil, err
		}
		job, err := s.run(ctx, p, c.Graph)
		if err != nil {
			return nil, err
		}
		empty := slices.IndexFunc(p.Probes, func(probe lower.Probe) bool {
			written := job.Output(probe.Topic)
			return len(written) == 0 || written[len(written)-1].Value == nil
		})
		if empty < 0 || !s.Final {
			return job.Output(lower.ResultTopic), nil
		}
		local.Empty[p.Probes[empty].Group] = true
	}
}

func (s *session) run(ctx context.Context, p *lower.Pipeline, graph *topology.Graph) (*offline.Job, error) {
	inputs, partitions := map[string]*Input{}, topology.Partitions{}
	for _, source := range p.Sources {
		in, err := s.input(source.Table)
		if err != nil {
			return nil, err
		}
		inputs[source.Name], partitions[source.Name] = in, len(in.partitions)
	}
	job, err := offline.Start(offline.Options{Graph: graph, Partitions: partitions, Start: time.Now()})
	if err != nil {
		return nil, err
	}
	err = feed(ctx, job, p.Sources, inputs)
	if failed := new(task.RecordError); errors.As(err, &failed) {
		return nil, s.recordError(p, inputs[failed.Topic], failed)
	}
	s.reportSkipped(p, inputs, &job.Stats(0).Notices)
	for _, unseen := range graph.UnseenFields() {
		s.Warn(strings.TrimPrefix(unseen, "operators."))
	}
	return job, err
}

// feed processes all inputs. The tables come first, so that a lookup finds their last rows.
func feed(ctx context.Context, job *offline.Job, sources []lower.Source, inputs map[string]*Input) error {
	for _, loaded := range []bool{true, false} {
		for _, source := range sources {
			if source.Loaded != loaded {
				continue
			}
			for _, records := range inputs[source.Name].partitions {
				for _, r := range records {
					if _, err := job.Append(source.Name, r); err != nil {
						return err
					}
				}
			}
		}
		if !loaded {
			job.End()
		}
		if err := job.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// reportSkipped warns about the records that each step has left out, and shows one of them.
func (s *session) reportSkipped(p *lower.Pipeline, inputs map[string]*Input, notices *notice.Registry) {
	const failed = "records with an error"
	kinds := map[notice.Cause]string{notice.Late: "late records", notice.Dropped: failed, notice.DeadLetter: failed}
	kinds[notice.MatchCut] = "partial matches beyond LIMIT ... PARTIAL MATCHES or 4MiB"
	for _, n := range notices.Read() {
		if kinds[n.Cause] == "" {
			continue
		}
		text := fmt.Sprintf("%s are left out: %d", kinds[n.Cause], n.Count)
		if e, _ := notices.TakeExample(n.Node, n.Cause); e != nil {
			text += "; for example"
			if e.Source != notice.NoSource && p.Sources[e.Source].Table != nil {
				in := inputs[p.Sources[e.Source].Name]
				text += " " + in.place(&in.partitions[e.Partition][e.Offset])
			}
			text += ": " + e.Text
		}
		s.Warn(text)
	}
}

func (s *session) input(t *check.Table) (*Input, error) {
	if t == nil {
		return &Input{partitions: [][]record.Record{{{Value: []byte("{}")}}}}, nil
	}
	switch {
	case t.File != "":
		return s.inputs[t.File], nil
	case s.Topic == nil || t.Format == "":
		s.report.Errorf(t.Pos, "%s has no input; give --input %[1]s=FILE, or --brokers for a table with a 'topic'", t.Name)
	case t.Topic == "" || t.Format == connector.Avro || t.ReadsPosition():
		s.report.Unsupported(t.Pos, "--brokers with 'topic-pattern', avro-confluent, or the metadata topic or offset", "run a job")
	default:
		topic, err := envref.Expand(t.Topic)
		if err == nil {
			return s.topic(t.Pos, topic)
		}
		s.report.Errorf(t.Pos, "'topic': %v", err)
	}
	return nil, s.flush()
}

// recordError names the clause and the record. in is nil if several records made the failing one.
func (s *session) recordError(p *lower.Pipeline, in *Input, e *task.RecordError) error {
	at, _ := p.Locate("operators." + e.Operator)
	if at == 0 {
		at, _ = p.Locate("sources." + e.Operator)
	}
	message := e.Cause.Error()
	if in != nil && in.place != nil {
		message = "the record at " + in.place(&in.partitions[e.Partition][e.Offset]) + " fails: " + message
	}
	return &RecordError{s.fault(syntax.Error{Pos: at, Message: message})}
}
