package inflight

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/released"
)

// Suppose that records wait for a service, and an edit adds a column to the map before the call:
//
//	orders -+-> map -> call -> sink a
//	        +-> count -> sink b
//
// The waiting records lack the column, but each knows its offset. So the job can read it from Kafka
// again, and pass it through the new map. The count has had that record, and must not get it again.
// This file proves that such a second reading is safe, and names the readers that it is for.

// FormerPrefix is put before the name of a stored destination whose records no longer fit their
// step. No plan has a destination with the resulting name, so the restore cannot deliver them.
const FormerPrefix = "the former "

// Rereading decides whether input records can replace the in-flight records that were made from
// them. On its path through the pipeline, the in-flight record must be the only effect of its input
// record so far. Otherwise the second reading would repeat the other effects. The input record then
// takes the corresponding paths of the edited pipeline, and no others.
type Rereading struct {
	// plan is the new plan, and edited is its blueprint. before is the stored blueprint, and list
	// has the transitions from it to edited. known caches the results of address.
	plan   *physical.Plan
	before *blueprint.Blueprint
	edited *blueprint.Blueprint
	list   decision.List
	known  map[waitingAt][]string
}

// waitingAt names the records of one source of the plan for one stored destination.
type waitingAt struct {
	destination string
	source      int32
}

var (
	// These are reasons why in-flight records cannot be read again. "They" are those records.
	errComputed = errors.New("they stand for no single input record")
	errShared   = errors.New("other readers have had their input records, and would get them again")
	errFilters  = errors.New("the filters of several readers, or their columns, have changed, " +
		"so a record could fall between them")
)

// NewRereading returns the Rereading for a plan p that continues from before with the transitions
// in list.
func NewRereading(p *physical.Plan, before *blueprint.Blueprint, list decision.List) *Rereading {
	// Adapt a plan of an earlier version: give it the steps that list names, and expression trees that
	// can be compared with the new ones.
	before = list.AsCompared(before)
	before, edited := released.WithSteps(before, blueprint.Of(p.KeyRules().Graph))
	return &Rereading{plan: p, before: before, edited: edited, list: list, known: map[waitingAt][]string{}}
}

// Precedes reports whether destination belongs to the same stored operator or sink as other, or to
// one upstream of it. If the records for other are read again, those for destination must be too,
// because they are newer and must not overtake them.
func (r *Rereading) Precedes(destination, other string) bool {
	first, found := r.nodeOf(destination)
	second, foundOther := r.nodeOf(other)
	// among(nil) ends no path, so reach returns first and all nodes downstream of it.
	return found && foundOther && slices.Contains(flow{Blueprint: r.before}.reach(among(nil), first), second)
}

// Addresses returns the readers that must get an input record again. The parameter waiting is the
// in-flight record that was made from it. waiting.Source is an index into the sources of the new
// plan, or negative if there is no such input record. The error tells why the input record cannot
// replace the in-flight one.
func (r *Rereading) Addresses(destination string, waiting *record.Record) (addresses []string, err error) {
	if waiting.Source < 0 {
		return nil, errComputed
	}
	// An earlier edit may have ruled out reading this offset again; see reread_floors.go.
	if r.isBelowFloor(waiting) {
		return nil, errEarlierEdit
	}

	at := waitingAt{destination, waiting.Source}
	if r.known[at] == nil {
		r.known[at], err = r.address(at)
	}
	return r.known[at], err
}

// nodeOf returns the stored operator or sink that the records for a destination have yet to enter.
// found is false for a topic, and for a later step of an operator, such as total.rows, whose
// records are already results. It is also false for the stage Order of an operator with a sorted
// copy.
func (r *Rereading) nodeOf(destination string) (n dag.Owner, found bool) {
	rest, isStep := strings.CutPrefix(strings.TrimPrefix(destination, FormerPrefix), physical.StepPrefix)
	step, _, _ := strings.Cut(rest, " ")
	owner := stepname.Owner(step)
	isOperator := r.before.Operator(owner) != nil

	switch {
	case !isStep:
		return n, false
	case step == owner:
		return operatorNode(owner), isOperator
	case step == owner+stepname.Order:
		return operatorNode(owner), isOperator && !r.before.Operator(owner).Copied
	}
	// The step of a sink ends with .encode, or has an owner that is neither an operator nor a
	// source.
	ofSink := strings.HasSuffix(step, stepname.Encode) || !isOperator && r.before.Source(owner) == nil
	return dag.Owner{Kind: dag.SinkOwner, Name: owner}, ofSink && flow{Blueprint: r.before}.sink(owner) != nil
}

// address returns the readers that must get the input records again, or the reason why that is
// unsafe. reread_flow.go has the searches in the stored flow (was) and the edited one (is).
// RereadRoute checks that the plan can keep a record away from all other readers.
func (r *Rereading) address(at waitingAt) ([]string, error) {
	n, found := r.nodeOf(at.destination)
	if !found {
		return nil, errComputed
	}

	graph, source := r.plan.KeyRules().Graph, subscription.SourceOf(r.plan.Sources[at.source].Name)
	if !r.before.Rereadable(graph, source) {
		return nil, fmt.Errorf("%s is a table, or its event time has changed", source)
	}

	was, is := flow{r.before, source}, flow{r.edited, source}
	if err := checkPath(was, n); err != nil {
		return nil, err
	}
	// around returns the nodes that the source reaches without passing n. If none is a sink or has
	// state (stores), the record has had no effect yet.
	if !slices.ContainsFunc(was.around(n), was.stores) {
		return []string{physical.EveryReader}, nil
	}

	addresses, err := r.addressBranch(was, is, n)
	if err != nil {
		return nil, err
	}
	if _, ok := r.plan.RereadRoute(int(at.source), addresses); !ok {
		return nil, errShared
	}
	return addresses, nil
}

// checkPath returns an error unless exactly one path leads from the source to n, and a record may
// take that path again. It may not if an operator on it has state, or can make several results of
// one record.
func checkPath(f flow, n dag.Owner) error {
	for {
		switch inputs := f.inputsOf(n); {
		case len(inputs) != 1:
			return fmt.Errorf("%s reaches %s on several paths", f.source, n.Name)
		case inputs[0] == f.source:
			return nil
		case !f.Blueprint.Repeatable(inputs[0]):
			return fmt.Errorf("they have passed %s, which has state or may make several results of one record", inputs[0])
		default:
			n = operatorNode(inputs[0])
		}
	}
}

// addressBranch returns the readers for the records that wait at n, if their source has further
// readers. The returned readers are called the cut. addressBranch prefers the first sink or
// operator with state on each path from n, because an edit may rename or remove the stateless nodes
// before those.
//
// In the example above, n is the call, and the cut is sink a. The map and the call lie toward the
// cut, and the count and sink b beside it.
func (r *Rereading) addressBranch(was, is flow, n dag.Owner) (addresses []string, err error) {
	stored := was.firstStores(n)
	cut, err := r.successors(was, is, stored)
	if err != nil {
		return nil, err
	}

	// If another path reaches one of those nodes or its topic, the record could get there twice. n
	// itself must then be the cut, so it must still exist and lead to the same nodes.
	if slices.ContainsFunc(stored, among(was.around(n))) || slices.ContainsFunc(cut, is.sharesTopic) {
		if isSink(n) || is.Operator(n.Name) == nil || !slices.Equal(is.firstStores(n), cut) {
			return nil, errShared
		}
		stored, cut = []dag.Owner{n}, []dag.Owner{n}
	}

	// The nodes toward the cut get the record again, so they must have no state. Those beside it
	// lead to other sinks, and have had the record. The edit may change the filters toward the cut
	// or those beside it, but not both. If a split at price 100 moves to 200, an order of 150 has
	// been refused by the old filter of one branch, and would be refused by the new filter of the
	// other.
	//
	// The record is also refused if a stored operator beside the cut has no state of its own,
	// because a shortcut has merged it with an equal one (sharesState).
	wasToward, wasBeside := was.sides(stored)
	toward, beside := is.sides(cut)
	if slices.ContainsFunc(toward, is.stores) || slices.ContainsFunc(wasBeside, was.sharesState) {
		return nil, errShared
	}
	if !r.sameSelections(was.selections(wasToward), is.selections(toward)) &&
		!r.sameSelections(was.selections(wasBeside), is.selections(beside)) {
		return nil, errFilters
	}

	for _, reader := range cut {
		addresses = append(addresses, physical.ReaderAddress(reader))
	}
	return addresses, nil
}

// sameSelections reports whether stored filters and edited ones have the same conditions, on
// columns that are computed in the same way. With NoColumn, SameStream compares only which records
// pass.
func (r *Rereading) sameSelections(were, are []string) bool {
	columns := diff.NewColumnPaths(&diff.Paths{From: r.before, To: r.edited, StopAtAggregates: true})
	continues := func(was, is string) bool { return columns.SameStream(was, is, diff.NoColumn) }
	existed := func(is, was string) bool { return continues(was, is) }
	return len(were) == len(are) && diff.EachMatches(were, are, continues) && diff.EachMatches(are, were, existed)
}

// successors returns, for each node in stored, the corresponding node of the edited pipeline, which
// may have another name. It fails if the source no longer reaches one, if a sink has another topic,
// or if an operator has shared the state of another.
func (r *Rereading) successors(was, is flow, stored []dag.Owner) (nodes []dag.Owner, _ error) {
	for _, n := range stored {
		next := n
		if i := slices.IndexFunc(r.list, func(t decision.Transition) bool { return t.From == n.Name }); i >= 0 && !isSink(n) {
			next.Name = r.list[i].To
		}

		// Without arguments, around returns all nodes that the source reaches. A sink with another
		// topic counts as gone.
		if !slices.Contains(is.around(), next) || isSink(n) && was.sink(n.Name).Topic != is.sink(n.Name).Topic {
			return nil, fmt.Errorf("their reader %s is gone", n.Name)
		}
		if was.sharesState(n) {
			return nil, errShared
		}
		nodes = append(nodes, next)
	}
	return nodes, nil
}
