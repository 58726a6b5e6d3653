package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// The promises about sinks and edits, for the queries of lifeComposer.

func withTTL(script, ttl string) string {
	if ttl == "4 s" {
		return script
	}
	return strings.NewReplacer("'4 s'", "'"+ttl+"'", "'1 d'", "'"+ttl+"'").Replace(script)
}

// composedRun is a job over the events of about six TTLs.
type composedRun struct {
	*offline.Job
	t      *testing.T
	seed   uint64
	random *rand.Rand
	events []lifeEvent
}

func eachComposedRun(t *testing.T, seeds uint64, test func(*testing.T, *composedRun)) {
	for seed := range testrun.Seeds(t, seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 45))
			test(t, &composedRun{t: t, seed: seed, random: random, events: lifeEvents(random, nil)[:72]})
		})
	}
}

// composer returns a composer that makes the same choices for any number of events.
func (r *composedRun) composer(order uint64, events int) *lifeComposer {
	return newLifeComposer(rand.New(rand.NewPCG(r.seed, 46)), order, r.events[:events])
}

func (r *composedRun) start(script string) {
	r.t.Log(script)
	o := load(r.t, "job.sql", script)
	o.Random, o.Subtasks, o.Groups = r.random, 1+r.random.IntN(2), 4
	r.Job = startLives(r.t, o)
	appendTiers(r.t, r.Job)
}

// feed processes events with crashes.
func (r *composedRun) feed(events []lifeEvent) {
	for part := range slices.Chunk(events, 9) {
		for _, e := range part {
			e.appendTo(r.t, r.Job, 1)
			disturb(r.t, r.Job, r.random)
		}
		must(r.t, r.Commit(r.t.Context()))
	}
}

// plan returns the options of an edited script, and what becomes of the state.
func (r *composedRun) plan(script string) (offline.Options, []topology.Transition) {
	o := r.Options()
	o.Graph = load(r.t, "job.sql", script).Graph
	return o, topology.Compare(r.Plan().Blueprint(), o.Graph.Blueprint(), func(string) bool { return false })
}

// keyedSink writes a random query with the given key. It returns the rows that may stand for each key.
func (c *lifeComposer) keyedSink(key string) map[string][]string {
	view := c.levels(c.table(), c.anyStep)
	fmt.Fprintf(&c.script, "CREATE TABLE o (a BIGINT, b BIGINT, c BIGINT, PRIMARY KEY (%s)) %s'o');\n", key, upserts)
	fmt.Fprintf(&c.script, "INSERT INTO o SELECT k, MOD(n, 3), n FROM %s;", view.name)

	want := map[string][]string{}
	for _, r := range view.rows {
		row := triple{r.k, r.n % 3, r.n}
		want[row.object(key)] = append(want[row.object(key)], row.object(allColumns))
	}
	return want
}

// keyAndTTL chooses the key of a sink. A new row replaces a final row permanently, so only the rows
// of one life share a key under a TTL.
func (r *composedRun) keyAndTTL() (key, ttl string) {
	if r.random.IntN(3) == 0 {
		return []string{"b", "c", "c, b"}[r.random.IntN(3)], "0"
	}
	return []string{"a", "b, a", "a, c"}[r.random.IntN(3)], "4 s"
}

func (r *composedRun) requireAnswer(want map[string][]string) {
	r.t.Helper()
	if got := compactedTopic(r.Job, "o"); !maps.EqualFunc(want, got, slices.Contains) {
		r.t.Fatalf("the topic has\n%v, want\n%v", got, want)
	}
}

func TestComposedQueriesTakeAnyPrimaryKey(t *testing.T) {
	eachComposedRun(t, 6, func(t *testing.T, r *composedRun) {
		key, ttl := r.keyAndTTL()
		c := r.composer(r.seed%3, len(r.events))
		want := c.keyedSink(key)

		r.start([]string{"", miniBatch}[r.random.IntN(2)] + withTTL(c.text(), ttl))
		r.feed(r.events)
		must(t, r.Finish(t.Context()))
		r.requireAnswer(want)
	})
}

// With event time, steps may wait for the watermark. Only the last transaction must then be an answer.
func TestComposedQueriesWriteNetChanges(t *testing.T) {
	eachComposedRun(t, 4, func(t *testing.T, r *composedRun) {
		key, ttl := r.keyAndTTL()
		order := [...]uint64{0, 1, 0, 2}[r.seed%4]
		c := r.composer(order, len(r.events))
		want := c.keyedSink(key)
		r.start(miniBatch + withTTL(c.text(), ttl))
		must(t, r.Commit(t.Context()))

		for part := range slices.Chunk(r.events, 4) {
			before, written := compactedTopic(r.Job, "o"), len(r.Output("o"))
			r.Trigger() // at most this checkpoint completes before the next comparison
			for _, e := range part {
				e.appendTo(t, r.Job, 1)
				must(t, r.Step(t.Context(), r.random.IntN(60)))
			}
			if r.random.IntN(5) == 0 {
				must(t, r.Restart(r.Options()))
				must(t, r.Settle(t.Context())) // a lookup holds its records until it has found the end of its table
			}

			wantNetChanges(t, before, r.Output("o")[written:])
			if order == 0 {
				r.requireAnswer(r.composer(order, r.committedEvents()).keyedSink(key))
			}
		}

		must(t, r.Finish(t.Context()))
		r.requireAnswer(want)
	})
}

func (r *composedRun) committedEvents() (count int) {
	saved, err := r.Save()
	must(r.t, err)
	for _, p := range saved.Positions {
		if p.Topic == "events" {
			count = int(p.Offset)
		}
	}
	return count
}

// version returns a script and its rows. All versions store the same tables, and differ in the
// levels over those.
func (r *composedRun) version(n uint64, ttl string) (string, map[string]string) {
	c := r.composer(r.seed%3, len(r.events))
	c.stored = []batchView{c.summary(c.stream(), someSumsByKey), c.summary(c.stream(), someSumsByKey)}
	for i, from := range []string{"k, n FROM " + c.stored[0].name, "k, n FROM " + c.stored[1].name, "* FROM tiers"} {
		fmt.Fprintf(&c.script, "CREATE TABLE copy%d (k BIGINT PRIMARY KEY, n BIGINT) %s'copy%[1]d');\n", i, upserts)
		fmt.Fprintf(&c.script, "INSERT INTO copy%d SELECT %s;\n", i, from)
	}

	c.Rand = rand.New(rand.NewPCG(r.seed, n))
	want := c.insert(c.levels(c.table(), c.anyStep), c.IntN(2) == 0)
	return withTTL(c.text(), ttl), want
}

func asksOrWarns(t topology.Transition) bool {
	return slices.ContainsFunc(t.Changes, func(c topology.Change) bool { return c.Loses || c.Nulls || c.Warning })
}

// Without a TTL, the job has all the data for any edit. With one, the plan must name what it lacks.
func TestComposedEditsNeedAFlagOnlyForMissingData(t *testing.T) {
	eachComposedRun(t, 4, func(t *testing.T, r *composedRun) {
		ttl := [...]string{"0", "0", "0", "4 s"}[r.seed%4]
		script, want := r.version(0, ttl)
		r.start(script)
		r.feed(r.events[:45])

		edited, editedRows := r.version(1, ttl)
		t.Log(edited)
		o, transitions := r.plan(edited)
		warned := slices.ContainsFunc(transitions, asksOrWarns)
		if ttl == "0" || !warned {
			must(t, r.Restart(o))
			want = editedRows
		}

		r.feed(r.events[45:])
		must(t, r.Finish(t.Context()))
		requireSameRows(t, lifeResult(r.Job), want)
	})
}

func TestComposedJobsCanFollowTheAdviceOnRemovingATTL(t *testing.T) {
	eachComposedRun(t, 3, func(t *testing.T, r *composedRun) {
		c := r.composer(r.seed%3, len(r.events))
		want := c.insert(c.levels(c.table(), c.anyStep), c.IntN(2) == 0)
		r.start(c.text())
		r.feed(r.events[:46])

		_, transitions := r.plan(withTTL(c.text(), "0"))
		advises := func(t topology.Transition) bool {
			return strings.Contains(t.Remedy, "'36500 d' for the query that writes to result")
		}
		if !slices.ContainsFunc(transitions, advises) {
			t.Error("the plan has no advice")
		}

		o, _ := r.plan(withTTL(c.text(), "36500 d"))
		must(t, r.Restart(o))
		r.feed(r.events[46:])
		must(t, r.Finish(t.Context()))
		requireSameRows(t, lifeResult(r.Job), want)
	})
}
