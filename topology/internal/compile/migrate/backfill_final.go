package migrate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/described"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// Some readers pass single rows on, and combine none. The results of their expired rows are in the
// sinks, and stay there. The rows that can still change determine the rest of their state.

// needsNoExpiredRows reports whether o is such a reader, and was one of the same table.
func (p *backfillPlanner) needsNoExpiredRows(o *dag.OperatorNode) bool {
	_, storesResults := o.Compiled.State.(*stage.TableState)
	if !storesResults && !o.Compiled.Traits.LatestWins {
		return false
	}

	was := p.before.Operator(transitionTo(p.list, o.Name).From)
	if was == nil || was.StateKind != p.now.Operator(o.Name).StateKind || !p.sameTable(was.From[0], o.From[0]) {
		return false
	}

	// A ranking may have had the same verb, and has kept its best final rows.
	if o.Compiled.Traits.LatestWins && described.Computation(was) != described.Computation(p.now.Operator(o.Name)) {
		return false
	}

	// A change that waits may be the last one of a row that the table no longer has.
	waits := func(t *Transition) bool {
		stored := p.before.Operator(t.From)
		return stored == nil || stored.Copied || waitingIn(blueprint.VerbsOf(p.now), p.before, t.From) != ordering.Never
	}
	table := tableOf(p.now, o.From[0])
	whole := p.tables[table] == keptTable || transitionTo(p.list, table).needsInFlight
	return whole && !slices.ContainsFunc(p.parts(o), waits)
}

// computeOpenRows computes such a reader from the rows that have not expired.
func (p *backfillPlanner) computeOpenRows(o *dag.OperatorNode) error {
	if err := p.compute(o, o.From); err != nil {
		return err
	}

	for _, t := range p.parts(o) {
		t.needsInFlight = true
	}
	if o.Compiled.Traits.LatestWins {
		transitionTo(p.list, o.Name+stepname.Rows).finalKeysIn = transitionTo(p.list, o.Name).From
	}
	return nil
}

// maxFinalKeys limits the memory of finalKeys to about 300 MB.
const maxFinalKeys = 4 << 20

// keySet has the digests of keys.
type keySet map[string]bool

func (s keySet) add(key []byte) { s[string(latest.AppendDigest(nil, key))] = true }

func (s keySet) has(key []byte) bool { return len(s) > 0 && s[string(latest.AppendDigest(nil, key))] }

// finalKeys returns the keys for which a stored step of package latest still has a final row. The scan
// lacks that row, and a tombstone would delete it from the sinks. step may be "".
func finalKeys(step string, walk Walk) (keySet, error) {
	keys := keySet{}
	if step == "" {
		return keys, nil
	}

	return keys, walk(step, func(e verb.Entry) error {
		key, final, err := latest.FinalKey(e)
		if final {
			keys.add(key)
		}
		if len(keys) > maxFinalKeys {
			return prematureError{fmt.Errorf("%s has over %d keys with final rows", step, maxFinalKeys)}
		}
		return err
	})
}
