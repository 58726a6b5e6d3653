package oracle

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Each edit is refused beforehand, or gives the results that its plan announces. Without a flag, no
// row has columns from different periods. WEIR_SEEDS=500 runs the long form.
func TestRandomEditsKeepTheirPromises(t *testing.T) {
	// least is the percentage of the edits of a kind that must keep the state. Another formula or
	// length often changes a key downstream, which is refused.
	for kind, least := range map[editKind]int{
		reorderColumns: 90, addColumn: 80, readColumn: 70, retypeColumn: 50, otherFormula: 25,
		otherBetween: 90, otherLength: 30, otherWindow: 0,
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			tried, kept, flagged := 0, 0, 0
			forSeeds(t, 12, func(t *testing.T, random *rand.Rand) {
				tried++
				e := newRandomEdit(random, version{kind: kind})
				if e.check(t) {
					kept++
				}
				if e.needsFlag {
					flagged++
				}
			})
			t.Logf("%d of %d edits keep the state, and %d need a flag", kept, tried, flagged)
			allSeeds := os.Getenv("WEIR_SEED") == "" && !testing.Short()
			if !t.Failed() && allSeeds && (100*kept < least*tried || least == 0 && kept > 0) {
				t.Errorf("want %d%%", least)
			}
		})
	}
}

// randomEdit is a job whose pipeline changes in the middle of its input.
type randomEdit struct {
	random      *rand.Rand
	kind        editKind
	before, now *randomPipeline
	// The job reads the first read events before the edit, which gives its sources these watermarks.
	events     []event
	read       int
	watermarks map[string]int64
	// needsFlag is set by check.
	needsFlag bool
}

func newRandomEdit(random *rand.Rand, of version) *randomEdit {
	var seed uint64
	build := func(v version) *randomPipeline { return newPipelineVersion(rand.New(rand.NewPCG(seed, 0)), v) }
	e := &randomEdit{random: random, kind: of.kind, watermarks: map[string]int64{}}
	for e.now == nil || e.before.String() == e.now.String() {
		seed = random.Uint64()
		v := version{kind: of.kind, tables: of.tables, variant: random.IntN(36)}
		v.site = random.IntN(max(1, build(v).version.sites-1)) // the last site seldom has state behind it
		e.before = build(v)
		v.edited = true
		e.now = build(v)
	}
	if e.now.version.onlyBack || random.IntN(3) == 0 {
		e.before, e.now = e.now, e.before
	}
	e.divide(randomEvents(random, e.before.sources()))
	return e
}

// divide cuts each source at a random time. A further event brings each partition up to that time, so
// that the watermarks do not depend on which subtask reads which partition.
func (e *randomEdit) divide(events []event) {
	var later []event
	for _, n := range e.before.sources() {
		cut, partitions, beyond := int64(1e6+100*(7+e.random.IntN(12))), 1, map[int]bool{}
		for _, one := range events {
			if one.source != n.name {
				continue
			}
			at, _ := one.fields["t"].(int64)
			partitions = max(partitions, one.partition+1)
			if beyond[one.partition] = beyond[one.partition] || at > cut && n.name != "fixed"; beyond[one.partition] {
				later = append(later, one)
			} else {
				e.events = append(e.events, one)
			}
		}
		for partition := 0; partition < partitions && n.name != "fixed"; partition++ {
			key := fmt.Sprint(partition)
			fields := object{"t": cut, "k": "k" + key, "g": partition, "v": 3}
			e.events = append(e.events, event{source: n.name, partition: partition, key: key, fields: fields})
			e.watermarks[n.name] = cut - randomDisorder
		}
	}
	e.read, e.events = len(e.events), append(e.events, later...)
}

// expected returns what the sinks get if the old rows have fill in a new field.
func (e *randomEdit) expected(fill any) *reference { return e.expectedAfter(&pause{fill: fill}) }

// expectedAfter completes p for this edit, and returns what the sinks get.
func (e *randomEdit) expectedAfter(p *pause) *reference {
	p.read, p.watermarks = e.read, maps.Clone(e.watermarks)
	p.emitted, p.hadW = map[string][]item{}, map[string]bool{}
	old := e.before.expectedAround(e.events, p)
	p.over = true
	m := e.now.expectedAround(e.events, p)
	for name, items := range m.streams {
		m.streams[name] = append(withEarly(old.streams[name], true), withEarly(items, false)...)
	}
	return m
}

// start starts the job before the edit, and returns the options for the one after it.
func (e *randomEdit) start(t *testing.T) (*offline.Job, offline.Options) {
	t.Logf("before:\n%s\nnow:\n%s\nwatermarks: %v", e.before, e.now, e.watermarks)
	o := offline.Options{
		Graph: compile(t, e.before.String()), Partitions: topology.Partitions{}, Start: wallClock, Random: e.random,
		Subtasks: 1 + e.random.IntN(3), Groups: 6,
	}
	for _, one := range e.events {
		o.Partitions[one.source] = max(o.Partitions[one.source], one.partition+1)
	}
	job, err := offline.Start(o)
	must(t, err)
	o.Graph, o.Subtasks, o.Groups = compile(t, e.now.String()), 1+e.random.IntN(3), 6+e.random.IntN(2)
	return job, o
}

// check runs the job, and reports whether the edit was accepted.
func (e *randomEdit) check(t *testing.T) bool {
	job, o := e.start(t)
	refused, warns := false, false
	for _, transition := range topology.Compare(job.Plan().Blueprint(), o.Graph.Blueprint(),
		func(string) bool { return false }) {
		for _, c := range transition.Changes {
			t.Log(c)
			e.needsFlag = e.needsFlag || c.Loses || c.Nulls
			if c.Warning && c.Field == "w" && slices.Contains([]editKind{addColumn, readColumn, retypeColumn}, e.kind) {
				continue // these edits add the aggregate w or change its argument
			}
			if c.Warning && (e.kind == otherFormula || e.kind == otherBetween) &&
				mixesVersions(job.Options().Graph, o.Graph, c.Operator) {
				continue
			}
			refused = refused || c.Loses && (c.Field != "w" || c.Fate != verb.Dropped)
			refused = refused || c.Fate == topology.Computed // see TestRandomEditsOfTableReaders
			o.DropState, o.AcceptNulls, warns = o.DropState || c.Loses, o.AcceptNulls || c.Nulls, warns || c.Warning
		}
	}
	if refused {
		return false
	}
	e.run(t, job, o)
	want := e.expected(nil)
	e.now.checkSinks(t, job, want)
	if !o.AcceptNulls && !reflect.DeepEqual(e.now.written(want), e.now.written(e.expected(77))) {
		t.Fatal("the results depend on the nulls in old rows, and the plan does not say so")
	}
	if !e.needsFlag && !reflect.DeepEqual(e.now.written(want), e.now.written(e.expectedAfter(&pause{whole: true}))) {
		t.Error("a new aggregate lacks records that the others in its row have, and the edit needs no flag")
	}
	shifts := e.kind == otherBetween && e.now.version.variant%3 == 2
	if grows := (e.kind == otherBetween || e.kind == otherLength) && (e.now.version.edited || shifts); warns != grows {
		t.Fatalf("results are incomplete: %t, but the plan warns: %t", grows, warns)
	}
	if e.kind == reorderColumns || e.kind == retypeColumn { // the reference has only one version of these
		checkRejections(t, job, want)
	}
	return true
}

// run continues job with the options o in the middle of the input.
func (e *randomEdit) run(t *testing.T, job *offline.Job, o offline.Options) {
	send(t, job, e.events[:e.read]...)
	must(t, job.Commit(t.Context()))
	later := e.events[e.read:]
	if e.kind == reorderColumns { // the moment does not matter, so the job may be busy
		send(t, job, later...)
		must(t, job.Step(t.Context(), e.random.IntN(8)))
		must(t, job.Checkpoint(t.Context()))
		later = nil
	}
	must(t, job.Restart(o))
	for part := range slices.Chunk(later, 1+len(later)/2) { // the migrated state must survive a restore
		send(t, job, part...)
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(o))
	}
	job.End()
	must(t, job.Commit(t.Context()))
}

// mixesVersions reports whether an unchanged aggregate or top lies behind the edit. Its results are
// complete, but combine records of both pipelines, and the plan warns of that too.
func mixesVersions(before, now *topology.Graph, operator string) bool {
	stored, edited := before.Blueprint(), map[string]bool{}
	for _, o := range now.Blueprint().Operators {
		was := stored.Operator(o.Name)
		changed := was == nil || was.Does != o.Does
		behind := slices.ContainsFunc(o.From, func(name string) bool { return edited[name] })
		if o.Name == operator {
			verb, _, _ := strings.Cut(o.StateVerb(), "/")
			return behind && !changed && (verb == "aggregate" || verb == "top")
		}
		edited[o.Name] = changed || behind
	}
	return false
}
