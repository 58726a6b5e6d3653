package topology

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/lower"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// MaxErrorBytes bounds the text of a record's error in the header weir.error and in messages.
const MaxErrorBytes = physical.MaxErrorBytes

// Description is the serializable form of a plan, for people and programs.
type Description = physical.Description

// Destination is a step or an output that receives in-flight records. Its name is the same in every
// plan of a pipeline. An edge could not serve as that name, because the parallelism determines
// which consumers of a stream share an edge. In a changed pipeline, a destination keeps its name
// only if it can process those records.
type Destination = physical.Destination

// Plan is the physical plan of a job: what each subtask runs, and how records move between subtasks. Every subtask runs
// every chain, on its own share of the partitions and key groups. Sources, Steps, Edges and Outputs refer to each other
// by index; the lists are in topological order.
type Plan physical.Plan

func (p *Plan) inner() *physical.Plan { return (*physical.Plan)(p) }

// Source is a topic to read. Sources belong to chain 0. A pattern has one Source for each topic,
// called SOURCE/TOPIC.
type Source = physical.Source

// Chain is a run of operators that pass batches on by a call within one goroutine. A chain has several inputs where
// streams meet or records change their subtask; barriers are aligned there.
type Chain = physical.Chain

// Step is one operator in a chain.
type Step = physical.Step

// LookupPart tells which part of a lookup a step is. It is zero for any other step.
type LookupPart = physical.LookupPart

// The records of LookupStream and the changes of LookupTable meet in LookupJoin.
const (
	LookupStream = physical.LookupStream
	LookupTable  = physical.LookupTable
	LookupJoin   = physical.LookupJoin
)

// Rejection is the error handling for a record that a step cannot process.
type Rejection = physical.Rejection

// Edge carries records from chain From to chain To.
type Edge = physical.Edge

// Output is a topic to write, of a sink or for dead letters. Each partition has exactly one writer:
// records reach an output in the subtask that owns the partition, which is the record's key group
// mod Partitions.
type Output = physical.Output

// Refusal says what becomes of the results of one chain that an output's topic does not take.
type Refusal = physical.Refusal

// SpareKeySide is the record.Record.Side of a result that should be written without its key. The
// writer drops the key, unless the topic is compacted and so refuses records without one.
const SpareKeySide = physical.SpareKeySide

// TargetKind tells what a Target's index refers to.
type TargetKind = physical.TargetKind

// The kinds of target.
const (
	ToStep   = physical.ToStep
	ToEdge   = physical.ToEdge
	ToOutput = physical.ToOutput
)

// Target is where the records of a source, step or edge go next. Several targets each get all records.
type Target = physical.Target

// Partitions gives the number of partitions of each topic of a job.
type Partitions = lower.Partitions

// DestinationsOf returns the names of the steps and outputs to which the targets lead the given
// records. The records may include partial aggregates, which were combined before an exchange. The
// name of a step then differs from the one that [Plan.Destinations] returns, so that a restore
// gives such records only to a step that can merge them.
func (p *Plan) DestinationsOf(targets []Target, records []record.Record) []string {
	return p.inner().DestinationsOf(targets, records)
}

// DeadLetter returns r as it goes to a dead-letter topic: the record as the operator called name
// got it, with headers that say why it is there. If a single record of a source caused it, further
// headers say where that record is. The bytes are copied.
func (p *Plan) DeadLetter(name string, r *record.Record, cause error) record.Record {
	return p.inner().DeadLetter(name, r, cause)
}

// FitDeadLetter changes a dead letter that its topic has refused, and marks the change in a header.
// The caller tries again, and calls it again after another refusal. It returns false when nothing
// is left to change. The key group stays, and so does the partition.
func FitDeadLetter(letter *record.Record, reason record.RefusalReason, now time.Time) bool {
	return physical.FitDeadLetter(letter, reason, now)
}

// Describe returns the description of p.
func (p *Plan) Describe() Description {
	return p.inner().Describe()
}

// Destinations returns the names of the steps and outputs that the targets lead to, following any
// edges.
func (p *Plan) Destinations(targets []Target) (names []string) {
	return p.inner().Destinations(targets)
}

// Destination finds a destination by name. ok is false if the pipeline lacks it, or if it cannot
// receive in-flight records. Chain 0 accepts only records from its sources and records that wait
// for a retry.
func (p *Plan) Destination(name string) (d Destination, ok bool) {
	return p.inner().Destination(name)
}

// Meets returns the indexes of the other sources with event time whose records reach a step that
// also waits for the watermark of the given source. The two sides of an interval join meet, for
// example, and so do the topics of one pattern. Such a step advances only as fast as the slowest of
// its sources.
func (p *Plan) Meets(source int) (others []int) {
	own := p.heldSteps(source)
	for i := range p.Sources {
		if i == source || !p.Sources[i].Time.IsEventTime() {
			continue
		}
		if slices.ContainsFunc(p.heldSteps(i), func(step int) bool { return slices.Contains(own, step) }) {
			others = append(others, i)
		}
	}
	return others
}

// heldSteps returns the steps that wait for the watermark of a source.
//
// A lookup reads its table to the end first (Awaited), and then ignores the watermark of that
// table. The steps that the table reaches only through a lookup are therefore left out. For a table
// with time.preload they stay, because all instances must find the same groups of sources that
// meet.
func (p *Plan) heldSteps(source int) []int {
	s := &p.Sources[source]
	if !s.Awaited || !s.Time.IsEventTime() || s.Time.Preload {
		return p.TimedSteps(source)
	}

	return slices.DeleteFunc(p.downstreamUntil(s.Out, entersLookup), p.isPassive)
}

// entersLookup reports whether st is the step through which a table enters a lookup. Of all steps
// that prepare one side of a join, only that one is given watermarks.
func entersLookup(st *Step) bool { return st.Role == RoleSide && st.Timed }

// Fronts returns, for each source, the indexes of the sources whose progress in Kafka counts
// together with its own.
//
// A step with a TTL may sort a backlog. It does not wait for the watermark then, but for the
// record.Front, which tells how far all its sources have been read. If orders and refunds feed one
// such step, both are in the list of each. A list includes its own source, and is nil if that
// source reaches no such step.
func (p *Plan) Fronts() [][]int {
	steps := make([][]int, len(p.Sources))
	for i, s := range p.Sources {
		if s.Time != nil {
			ignoresFront := func(step int) bool { return !p.Steps[step].UsesFront() }
			steps[i] = slices.DeleteFunc(p.downstreamUntil(s.Out, entersLookup), ignoresFront)
		}
	}

	met := make([][]int, len(p.Sources))
	for i, own := range steps {
		if i > 0 && slices.Equal(own, steps[i-1]) { // a pattern may have thousands of topics
			met[i] = met[i-1]
			continue
		}
		for other := range steps {
			if slices.ContainsFunc(steps[other], func(step int) bool { return slices.Contains(own, step) }) {
				met[i] = append(met[i], other)
			}
		}
	}
	return met
}

// isPassive reports whether neither the results nor the expiry in a step wait for the watermark.
func (p *Plan) isPassive(step int) bool { return !p.Steps[step].NeedsWatermark() }

// TimedSteps returns the steps that the records of a source reach, and that are given watermarks
// (Step.Timed). With time.order: on_demand, it leaves out the steps in which nothing waits for the
// watermark.
func (p *Plan) TimedSteps(source int) []int {
	return slices.DeleteFunc(p.Downstream(p.Sources[source].Out...), p.isPassive)
}

// Downstream returns the indexes of the steps that targets lead to, directly or through other steps
// and edges. Each step is listed once, in ascending order.
func (p *Plan) Downstream(targets ...Target) []int {
	return p.downstreamUntil(targets, func(*Step) bool { return false })
}

// downstreamUntil returns the indexes of the steps that targets lead to, without the paths through
// a step for which stops is true.
func (p *Plan) downstreamUntil(targets []Target, stops func(*Step) bool) []int {
	var steps []int
	var visit func([]Target)
	visit = func(targets []Target) {
		for _, t := range targets {
			if t.Kind == ToEdge {
				visit(p.Edges[t.Index].Out)
			} else if t.Kind == ToStep && !slices.Contains(steps, t.Index) && !stops(&p.Steps[t.Index]) {
				steps = append(steps, t.Index)
				visit(p.Steps[t.Index].Out)
			}
		}
	}
	visit(targets)
	slices.Sort(steps)
	return steps
}

// NewPlan lays the graph of a new job out over the given number of subtasks. partitions must have
// the count of each of the graph's topics. A source with a pattern reads each topic in partitions
// that matches.
func NewPlan(graph *Graph, partitions Partitions, subtasks int) (*Plan, error) {
	return NewPlanWithGroups(graph, partitions, subtasks, 0)
}

// NewPlanWithGroups lays out the graph of a job that restores a checkpoint. The job keeps its
// original number of key groups, even if partition counts have changed. If groups is 0, the planner
// chooses the number. NewPlan describes the other arguments.
func NewPlanWithGroups(graph *Graph, partitions Partitions, subtasks, groups int) (*Plan, error) {
	return NewPlanWithWidths(graph, partitions, nil, subtasks, groups)
}

// NewPlanWithWidths lays out the graph of a restored job whose output topics have grown. The job
// writes only to the first widths[topic] partitions of a topic in widths. Sources read all
// partitions.
func NewPlanWithWidths(graph *Graph, partitions, widths Partitions, subtasks, groups int) (*Plan, error) {
	p, err := lower.NewPlan(graph.inner(), partitions, widths, subtasks, groups, true)
	return (*Plan)(p), err
}

// NewBasicPlan lays a graph out without the steps and edges that exist only to check records. Its
// expressions follow the rules of key form 0 (see expression.Program.Legacy), and so do its keys,
// rows and state, unless Plan.CanonicalKeys names an operator. No job runs this plan, but every
// revision is a digest of it. Bounded runs and repairs store revisions, so the function must stay,
// and its result must not change.
func NewBasicPlan(graph *Graph, partitions Partitions, subtasks, groups int) (*Plan, error) {
	p, err := lower.NewPlan(graph.inner(), partitions, nil, subtasks, groups, false)
	return (*Plan)(p), err
}

// CanonicalKeys names the operators that have key form 1, the newer rules for turning a key into
// bytes. It leaves out operators whose keys are the same in either form. An old binary that knows
// only form 0 can run the plan only if the result is empty.
func (p *Plan) CanonicalKeys() []string { return slices.Clone(p.inner().KeyRules().Canonical) }

// SetCanonicalKeys makes p compute keys like the plan whose CanonicalKeys are given. It must be
// called before any step is built.
func (p *Plan) SetCanonicalKeys(operators []string) {
	p.inner().KeyRules().Choose(func(operator string) bool { return slices.Contains(operators, operator) })
}

// Blueprint is the blueprint of the plan's graph with the key form of each operator. Checkpoints
// store this one.
func (p *Plan) Blueprint() *Blueprint {
	return p.inner().Blueprint()
}

// KeepSourceNames gives each source of p the name that its topic has in the stored positions. A
// source with topic is called SOURCE, and one with topic_pattern is called SOURCE/TOPIC. After an
// edit from one to the other, the job must go on with the stored name, because its offsets and its
// buffered records have that name.
func (p *Plan) KeepSourceNames(positions []record.Position) {
	stored := map[string]string{}
	for _, at := range positions {
		stored[subscription.Name(subscription.SourceOf(at.Source), at.Topic)] = at.Source
	}
	for i := range p.Sources {
		s := &p.Sources[i]
		if name, found := stored[subscription.Name(subscription.SourceOf(s.Name), s.Topic)]; found {
			s.Name = name
		}
	}
}

// Place returns where a SQL script defines the owner of a step, as in job.sql:12, or "".
func (p *Plan) Place(step string) string {
	if rules := p.inner().KeyRules(); rules != nil {
		return rules.Graph.Places[stepname.Owner(step)]
	}
	return ""
}
