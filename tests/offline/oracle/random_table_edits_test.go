package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

var tableEditKinds = []editKind{
	newReader, newLookup, otherCondition, otherKey, otherFormula, reorderColumns, addColumn, readColumn, retypeColumn,
}

// After any edit of the readers of tables, each topic ends with the rows that the new pipeline
// computes from the whole input. Only a removed reader loses state.
func TestRandomEditsOfTableReaders(t *testing.T) {
	for _, kind := range tableEditKinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
				e := newRandomEdit(random, version{kind: kind, tables: true})
				job, o := e.start(t)
				for _, transition := range topology.Compare(job.Plan().Blueprint(), o.Graph.Blueprint(),
					func(string) bool { return false }) {
					for _, c := range transition.Changes {
						t.Log(c)
						if c.Loses && transition.To != "" || c.Nulls || c.Warning {
							t.Errorf("the plan does not promise complete results: %v", c)
						}
						o.DropState = o.DropState || c.Loses
					}
				}
				e.runTables(t, job, o)
				e.checkFinalRows(t, job)
			})
		})
	}
}

// tableReaders adds operators over the tables with time, and perhaps a lookup of the stream a.
func (p *randomPipeline) tableReaders() {
	for _, n := range p.nodes {
		n.read, n.final = n.name != "z" && n.name != "fixed", n.final || !n.table
	}
	add := func() { choose(p, p.filter, p.edit, p.route, p.groups, p.groups, p.tableTop, p.tableJoin)() }
	for range 1 + p.random.IntN(4) {
		add()
	}
	switch v := p.version; {
	case v.kind == newReader && v.edited:
		add()
		add()
	case v.kind == newLookup && v.edited, v.kind != newLookup && v.kind != newReader && p.chance(2):
		p.lookupIn(only(p.nodes[0], choose(p, joinKeys...)), p.pick(isTable), "latest")
	}
	for i, n := range p.nodes[randomSources:] {
		n.sink = !n.read || !n.final && (p.version.variant+i)%3 == 0
	}
}

// runTables edits the job in the middle of the tables' changes, and crashes it during the backfill.
// The stream comes last, because a lookup has one right result only while its table rests.
func (e *randomEdit) runTables(t *testing.T, job *offline.Job, o offline.Options) {
	const later = int64(1e7)
	var stream []event
	for i, one := range e.events {
		if i == e.read {
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(o))
		}
		if i >= e.read && e.random.IntN(8) == 0 {
			must(t, job.Step(t.Context(), e.random.IntN(4)))
			must(t, job.Checkpoint(t.Context()))
			must(t, job.Restart(o))
		}
		if one.source != "a" {
			send(t, job, one)
		} else if one.fields != nil {
			one.fields["t"], stream = 2*later, append(stream, one)
		}
	}
	for _, source := range []string{"live", "prices"} { // a row that is deleted at once moves the watermark
		for partition := range o.Partitions[source] {
			deletion := event{source: source, partition: partition, key: fmt.Sprint("x", partition)}
			row := deletion
			row.fields = object{"t": later}
			send(t, job, row, deletion)
		}
	}
	must(t, job.Commit(t.Context()))
	must(t, job.Restart(o))
	send(t, job, stream...)
	job.End()
	must(t, job.Commit(t.Context()))
	expectNoBackfill(t, job)
}

func (e *randomEdit) checkFinalRows(t *testing.T, job *offline.Job) {
	m := e.now.expected(e.events)
	for _, n := range slices.DeleteFunc(slices.Clone(e.now.nodes), func(n *randomNode) bool { return !n.sink }) {
		got, want := rows{}, rows{}
		for _, r := range job.Output(n.topic()) {
			got.add(string(r.Key), decodeValue(t, &r))
		}
		for _, it := range m.streams[n.name] {
			want.add(it.key, it.value)
		}
		if n.table {
			got, want = got.last(), want.last()
		}
		expect(t, n.name, got.sorted(), want.sorted())
	}
}
