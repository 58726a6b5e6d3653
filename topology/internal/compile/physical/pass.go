package physical

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that an edit changes the key of a lookup, while the checkpoint has records that wait in
// that lookup's state. Those records need their new keys, and may belong to other subtasks. The
// restore runs them through the new key step itself, and stores the results as in-flight records. A
// Passage is the small runtime for that; see migrate/inflight/forward.go.
//
// ../doc.go defines "in-flight record" and "lookup".

// Passage takes records through stateless steps before the job runs. It takes them as far as the
// next edges. A record that is restored on the receiving side of an edge is processed before
// anything that arrives over that edge. On the sending side, a newer record from another subtask
// could overtake it.
type Passage struct {
	// Rejected counts the records that on_error has dropped or made into dead letters.
	Rejected int

	plan      *Plan
	ctx       dag.OperatorContext
	operators map[int]verb.Operator
	arrive    func(at Target, records []record.Record) error
}

// NewPassage returns a Passage through the steps of p. Their clock always shows the given time.
//
// The Passage calls the function arrive with the records that reach an edge or an output, which are
// valid only during that call. The function reject makes the error for a record that fails, unless
// on_error drops it or makes it a dead letter.
func NewPassage(
	p *Plan, now time.Time, reject func(*record.Record, error) error, arrive func(Target, []record.Record) error,
) *Passage {
	ctx := dag.OperatorContext{
		Groups: p.Groups, Reject: reject, Late: reject, Sources: p.SourceNames(),
		Now:        func() time.Time { return now },
		Owns:       func(record.KeyGroup) bool { return true },
		SourceName: func(source int32) string { return subscription.SourceOf(p.Sources[source].Name) },
		TopicName:  func(source int32) string { return p.Sources[source].Topic },
	}
	return &Passage{plan: p, ctx: ctx, operators: map[int]verb.Operator{}, arrive: arrive}
}

// SourceNames returns the names of the sources, indexed by record.Record.Source.
func (p *Plan) SourceNames() (names []string) {
	for i := range p.Sources {
		names = append(names, p.Sources[i].Name)
	}
	return names
}

// Pass gives records to each target, and leaves them unchanged.
func (p *Passage) Pass(targets []Target, records []record.Record) error {
	for _, to := range targets {
		if err := p.pass(to, records); err != nil {
			return err
		}
	}
	return nil
}

// pass runs records through one step and on to its targets. At an edge or an output, it calls
// arrive instead.
func (p *Passage) pass(to Target, records []record.Record) error {
	if to.Kind != ToStep {
		return p.arrive(to, records)
	}
	operator, err := p.operator(to.Index)
	if err != nil {
		return err
	}

	var b record.Batch
	defer b.Reset()
	b.Records = append(b.Records, records...)
	if err := operator.Process(&b); err != nil {
		return err
	}
	return p.Pass(p.plan.Steps[to.Index].Out, b.Records)
}

// operator returns the operator of a step, and builds it at its first use. It refuses a step that
// has state or may hold records back.
func (p *Passage) operator(step int) (_ verb.Operator, err error) {
	switch s := &p.plan.Steps[step]; {
	case s.Keyed, s.Async, s.Retries, s.Combiner:
		return nil, p.ctx.Reject(nil, fmt.Errorf("%s needs a running job", s.Name))
	case p.operators[step] == nil:
		ctx := p.ctx
		ctx.Reject = func(r *record.Record, cause error) error { return p.reject(s, r, cause) }
		p.operators[step], err = s.New(ctx)
	}
	return p.operators[step], err
}

// reject applies on_error. A dead letter becomes an in-flight record too.
func (p *Passage) reject(s *Step, r *record.Record, cause error) error {
	rejection := s.RejectionFor(r.Source, cause)
	// With LeftToCopy, the plan runs the step twice, and this copy drops a failing record because
	// the other one reports it. A Passage cannot rely on the other copy getting the record, so it
	// fails.
	if rejection.Policy == dag.Fail || rejection.LeftToCopy {
		return p.ctx.Reject(r, cause)
	}
	p.Rejected++
	if rejection.Policy == dag.Drop {
		return nil
	}

	return p.Pass(rejection.To, []record.Record{p.plan.DeadLetter(s.Name, r, cause)})
}
