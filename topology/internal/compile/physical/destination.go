package physical

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
)

// A checkpoint can contain records that were on their way between two steps. It files them under a
// name that tells the receiving step and what that step takes, such as
//
//	operator total by shop (shop string, price int)
//	topic totals
//
// A restore looks the name up in the new plan. If an edit has changed the key or the columns, the
// name is not found, and no step misreads the records. Package migrate/inflight may then add a
// prefix that asks for a conversion; the other files destination_*.go handle those.
//
// This has nothing to do with the destination of a sink, such as PostgreSQL.
//
// ../doc.go defines "in-flight record".

// Destination is the step or output that in-flight records are addressed to. Its name is the same
// in every plan of a pipeline. The edges before it are not, because the number of subtasks decides
// which consumers of a stream share an edge. After an edit of the pipeline, a step keeps its
// destination name only if it can still process the records.
type Destination struct {
	Name   string
	Target Target
	// Chain is the chain that hands records to the target.
	Chain int
	// plan is the plan that Target and Chain refer to.
	plan *Plan
	// columns is nil unless the stored rows have other columns than the step takes.
	columns *keyed.Reshaping
	// convert is nil if the stored values fit the step. The pointer keeps a Destination comparable.
	convert *func(stored []byte) ([]byte, error)
	// former is set if the stored rows are results of a top-N in the encoding of plan version 0; see
	// destination_ranked.go. That conversion runs before convert.
	former *packed.FormerRows
	// exchanged caches followsExchange by source. It is a pointer for the same reason as convert.
	exchanged *map[int32]bool
}

// StepPrefix begins the name of a destination that is a step.
const StepPrefix = "operator "

// TopicPrefix begins the name of a destination that is an output.
const TopicPrefix = "topic "

// UnreadMark follows a pruned column in Step.Takes. Nothing reads such a column, so it is null in
// every row.
const UnreadMark = " unread"

// UnsortedMark ends Step.Takes of a step whose changes must not be sorted by time, because they
// were made in their order of arrival. The mark keeps a restore from giving them to a step that
// sorts. The reverse is harmless, so a step with the mark also accepts changes stored without it.
const UnsortedMark = " in arrival order"

// Fits reports whether in-flight records that were stored under one destination name (was) can go
// to the destination with another (is). Both must take the same input, and no column that is read
// now may have been pruned. So rows stored as (id int, note string) fit (id int, note string
// unread), but not the reverse.
func Fits(was, is string) bool {
	if !strings.HasSuffix(was, UnsortedMark) {
		is = strings.TrimSuffix(is, UnsortedMark)
	}

	before, now := strings.Split(was, ", "), strings.Split(is, ", ")
	return slices.EqualFunc(before, now, func(was, is string) bool {
		was, is = strings.TrimSuffix(was, ")"), strings.TrimSuffix(is, ")")
		return was == is || was == strings.TrimSuffix(is, UnreadMark)
	})
}

// destination returns the name under which a checkpoint stores the in-flight records for s.
func (s *Step) destination() string { return StepPrefix + s.Name + s.Takes }

// Destinations returns the names of the steps and outputs that targets lead to, following edges.
func (p *Plan) Destinations(targets []Target) (names []string) {
	for _, t := range targets {
		switch t.Kind {
		case ToStep:
			names = append(names, p.Steps[t.Index].destination())
		case ToOutput:
			names = append(names, TopicPrefix+p.Outputs[t.Index].Topic)
		case ToEdge:
			names = append(names, p.Destinations(p.Edges[t.Index].Out)...)
		}
	}
	return names
}

// Destination looks up a destination by name. ok is false if the plan lacks it, or if it cannot
// have in-flight records. Chain 0 is fed directly by the sources, so its only in-flight records are
// those that wait for a retry.
//
// A prefix or a suffix of name marks records that need special treatment:
//   - Held errors: failures of table rows, to which on_error applies only if the row is not
//     replaced before the checkpoint (package failing).
//   - The results of a top-N in the encoding of plan version 0.
//   - Partial results of a combiner.
//   - Records whose step gains or loses event time in an edit.
//   - Records of plan version 0, which has one call for SELECT token(), token(), and so lack the
//     column of the second call.
func (p *Plan) Destination(name string) (d Destination, ok bool) {
	if strings.HasPrefix(name, ErrorsPrefix) {
		return p.errorsDestination(name), true
	}
	if plain, added := CutFormerRows(name); added != "" {
		return p.rankedDestination(plain, added)
	}
	if strings.HasPrefix(name, PartialsPrefix) {
		return p.partialsDestination(name)
	}
	if strings.HasPrefix(name, RetimedPrefix) {
		return p.retimedDestination(name)
	}
	if strings.HasPrefix(name, RepeatsPrefix) {
		return p.repeatsDestination(name)
	}
	d = Destination{Name: name, plan: p}
	if rest, isStep := strings.CutPrefix(name, StepPrefix); isStep {
		fits := func(s Step) bool { return strings.HasPrefix(rest, s.Name) && Fits(name, s.destination()) }
		i := slices.IndexFunc(p.Steps, fits)
		if i < 0 {
			return d, false
		}
		d.Target, d.Chain = Target{ToStep, i}, p.Steps[i].Chain
		return d, d.Chain > 0 || p.Steps[i].Retries
	}
	topic, _ := strings.CutPrefix(name, TopicPrefix)
	i := slices.IndexFunc(p.Outputs, func(o Output) bool { return o.Topic == topic })
	d.Target = Target{ToOutput, i}
	d.Chain = p.writes(d.Target)
	return d, i >= 0 && d.Chain > 0
}

// writes returns a chain that hands records to an output, or -1 if none does. It prefers one in
// which an edge leads directly to the output. A step that writes the same output may be in chain 0,
// for which Destination would refuse the records.
func (p *Plan) writes(t Target) int {
	for _, e := range p.Edges {
		if slices.Contains(e.Out, t) {
			return e.To
		}
	}
	for _, s := range p.Steps {
		if slices.Contains(s.Out, t) {
			return s.Chain
		}
	}
	return -1
}

// Subtask returns the subtask in which r must reach the destination. If the records of r's
// partition never leave the subtask that reads them on their way there, it is that subtask, so that
// they stay in order. If any subtask may take r, sure is false, and Subtask prefers that reader too.
func (d *Destination) Subtask(r *record.Record) (subtask int, sure bool) {
	p, group := d.plan, int(dag.EnsureGroup(r, d.plan.Groups))
	if d.Target.Kind == ToOutput {
		o := &p.Outputs[d.Target.Index]
		return int(o.Owner[group%int(o.Partitions)]), true
	}
	// These are held errors that an edit has made obsolete, so no step gets them.
	if d.Target.Index < 0 {
		return 0, true
	}
	// Along has the subtask of each key group, if the input of the step is partitioned.
	if along := p.Steps[d.Target.Index].Along; along != nil {
		return int(along[group]), true
	}
	if r.Source >= 0 && int(r.Partition) < len(p.Sources[r.Source].Owner) {
		return int(p.Sources[r.Source].Owner[r.Partition]), !d.followsExchange(r.Source)
	}
	return group % p.Subtasks, false
}

// followsExchange reports whether records of a source can change their subtask before they reach
// the destination.
func (d *Destination) followsExchange(source int32) bool {
	if d.exchanged == nil {
		d.exchanged = &map[int32]bool{}
	}
	found, known := (*d.exchanged)[source]
	if !known {
		found = d.plan.afterExchange(d.plan.Sources[source].Out)[d.Target]
		(*d.exchanged)[source] = found
	}
	return found
}

// afterExchange returns the targets that records can reach from the given ones through an edge with
// a route.
func (p *Plan) afterExchange(from []Target) map[Target]bool {
	seen := map[bool]map[Target]bool{false: {}, true: {}}
	var visit func(targets []Target, moved bool)
	visit = func(targets []Target, moved bool) {
		for _, t := range targets {
			if seen[moved][t] {
				continue
			}
			seen[moved][t] = true
			switch t.Kind {
			case ToStep:
				visit(p.Steps[t.Index].Out, moved)
			case ToEdge:
				visit(p.Edges[t.Index].Out, moved || p.Edges[t.Index].Route != nil)
			}
		}
	}
	visit(from, false)
	return seen[true]
}

// PartialsPrefix begins the name of a destination whose records include partial results. Those come
// from a combiner, which pre-aggregates records before they change their subtask.
const PartialsPrefix = "partial results "

// DestinationsOf returns the names under which a checkpoint stores some records for targets.
// If the records include partial results of a combiner, the name gets the prefix Step.partials. A
// restore then gives them only to a step that can merge that format. Held errors (see
// Plan.Destination) have a name of their own too; see destination_errors.go.
func (p *Plan) DestinationsOf(targets []Target, records []record.Record) []string {
	if failing.IsStored(records) {
		return []string{p.errorsName(targets[0].Index)}
	}

	names := p.Destinations(targets)
	if !slices.ContainsFunc(records, func(r record.Record) bool { return r.Side == record.PartialSide }) {
		return names
	}
	for i, name := range names {
		if d, ok := p.Destination(name); ok && d.Target.Kind == ToStep {
			names[i] = p.Steps[d.Target.Index].partials + name
		}
	}
	return names
}

// partialsDestination finds the step for stored partial results. ok is false if their format has
// changed. name is Step.partials, which identifies that format, followed by the plain name of the
// destination.
func (p *Plan) partialsDestination(name string) (d Destination, ok bool) {
	at := strings.Index(name, StepPrefix)
	if at < 0 {
		return Destination{Name: name, plan: p}, false
	}
	d, ok = p.Destination(name[at:])
	d.Name = name
	return d, ok && p.Steps[d.Target.Index].partials == name[:at]
}

// TakenRow returns the part of Step.Takes that lists the columns of rows. An example is
// " (id int, note string unread)".
func TakenRow(fields row.Schema) string {
	var columns []string
	for _, c := range fields.Columns {
		text := c.Name + " " + c.Type.String()
		if c.Unread {
			text += UnreadMark
		}
		columns = append(columns, text)
	}
	return " (" + strings.Join(columns, ", ") + ")"
}
