package oracle

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Each file has a pipeline and its plan. WEIR_WRITE_PLANS=1 writes the plans again. It leaves the line
// "# fires:", which lists each rule with its node.
func TestRulesInPlans(t *testing.T) {
	const separator = "----\n"
	files, err := filepath.Glob("testdata/rules/*.txt")
	if len(files) == 0 {
		t.Fatal("no files", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			must(t, err)
			pipeline, want, _ := strings.Cut(string(text), separator)
			plan, fires := compile(t, pipeline).Explain(), "# fires:"
			for _, note := range plan.Rules {
				fires += " " + note.Rule + "@" + note.Node
			}
			if !strings.Contains(pipeline, fires+"\n") {
				t.Errorf("the file lacks the line %q", fires)
			}
			if os.Getenv("WEIR_WRITE_PLANS") != "" {
				must(t, os.WriteFile(file, []byte(pipeline+separator+plan.Text()), 0o644))
			} else if plan.Text() != want {
				t.Errorf("got\n%s\nwant\n%s", plan.Text(), want)
			}
		})
	}
}

// unreadText is long enough to be worth pruning.
var unreadText = strings.Repeat("unread ", 10)

func optimizer(rules, pruneState bool) string {
	return fmt.Sprintf("optimizer: {rules: %t, prune_state: %t, prune_tables: %[2]t}\n", rules, pruneState)
}

// optimizablePipeline returns a random pipeline in which a rule, chosen at random, fires.
func optimizablePipeline(t *testing.T, random *rand.Rand) (p *randomPipeline, on, off *topology.Graph) {
	rule := []string{"skip_sort", "prune_exchange", "prune_state", "prune_table"}[random.IntN(4)]
	for range 1000 {
		p = newRandomPipeline(random)
		text, pruneState := p.String(), rule == "prune_state" || rule == "prune_table" || p.chance(2)
		text = strings.Replace(text, "dead_letter, dead_letter: dead", "drop", choose(p, -1, -1, 0, 1))
		text = strings.Replace(text, "dead_letter, late_topic: late", "drop", choose(p, -1, -1, 0, 1))
		on = compile(t, optimizer(true, pruneState)+text)
		for _, note := range on.Explain().Rules {
			if note.Rule == rule {
				t.Log(text, on.Explain().Rules)
				return p, on, compile(t, optimizer(false, pruneState)+text)
			}
		}
	}
	t.Fatal(rule, "never fires")
	return nil, nil, nil
}

func TestRandomPipelinesGiveTheSameBytesWithAndWithoutRules(t *testing.T) {
	forSeeds(t, 32, func(t *testing.T, random *rand.Rand) {
		p, on, off := optimizablePipeline(t, random)
		var first, events []event
		for _, e := range randomEvents(random, p.sources()) {
			if e.fields != nil {
				e.fields["note"] = fmt.Sprint(unreadText, random.IntN(2))
			}
			if e.source == "fixed" {
				first = append(first, e)
			} else {
				events = append(events, e)
			}
		}
		retracted := p.expected(slices.Concat(first, events)).retracted
		run := func(graphs ...*topology.Graph) rows {
			return p.writtenBytes(t, runGraphsWithFaults(t, random, graphs, first, events), retracted)
		}
		want := run(off)
		expect(t, "with rules", run(on), want)
		expect(t, "with rules after every other restore", run(on, off), want)
	})
}

// writtenBytes returns the records by topic and key. Those whose order is not promised are sorted.
// It leaves out the dead letters of reference.retracted, which depend on the checkpoints.
func (p *randomPipeline) writtenBytes(t *testing.T, job *offline.Job, retracted rows) rows {
	all := rows{}
	for _, n := range append([]*randomNode{{name: "dead"}, {name: "late"}}, p.nodes...) {
		for _, r := range job.Output(n.topic()) {
			if n.name == "dead" && isAmong(t, &r, retracted) {
				continue
			}
			key := n.name + "/" + string(r.Key)
			all[key] = append(all[key], fmt.Sprintf("%s %t %d %q", r.Value, r.Value == nil, r.Timestamp, r.Headers))
			if !n.ordered || r.Key == nil {
				slices.Sort(all[key])
			}
		}
	}
	return all
}

func prunable(operator string) string {
	return `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 1s, idle: never}, on_late: drop}
operators:
  o: {from: a, ` + operator + `}
sinks:
  o: {from: o, topic: out, key: key + "!"}
`
}

var wideEvent = event{
	source: "a", key: "k", fields: map[string]any{"t": 5000, "g": 1, "v": 2, "w": 3, "note": unreadText},
}

func TestPrunedStateRefusesAChangeThatNeedsOtherFields(t *testing.T) {
	for _, c := range []struct{ state, operator, more string }{
		{"o.order", "key: g, aggregate: {v: sum(v)%s}", ", w: sum(w)"},
		{"o.order", "key: key, aggregate: {v: sum(v)%s}", ", w: sum(w)"},
		{"o", "key: g, window: {gap: 1s}, aggregate: {v: sum(v)%s}", ", w: sum(w)"},
		{"o", "key: g, join: {with: a, key: g, between: [0s, 1s], select: {v: left.v%s}}", ", w: right.w"},
	} {
		for _, pruned := range []bool{false, true} {
			narrow, wide := prunable(fmt.Sprintf(c.operator, "")), prunable(fmt.Sprintf(c.operator, c.more))
			job := start(t, optimizer(true, pruned)+narrow, 2, nil)
			send(t, job, wideEvent)
			must(t, job.Commit(t.Context()))
			hasText := func(e verb.Entry) bool { return bytes.Contains(e.Value, []byte(unreadText)) }
			if slices.ContainsFunc(job.State()[c.state], hasText) == pruned {
				t.Errorf("%s: the state has the unread text: %t", c.operator, pruned)
			}
			restart := func(pipeline string) error {
				o := job.Options()
				o.Graph, o.AcceptNulls = compile(t, pipeline), strings.Contains(c.more, "sum(")
				return job.Restart(o)
			}
			must(t, restart(optimizer(false, pruned)+narrow)) // which must not forget what was pruned
			must(t, job.Commit(t.Context()))
			for pipeline, need := range map[string]string{
				optimizer(true, true) + wide: "needs w;", narrow: "needs whole records",
			} {
				if err := restart(pipeline); (err != nil) != pruned || pruned && !strings.Contains(err.Error(), need) {
					t.Errorf("pruned: %t, error: %v\n%s", pruned, err, pipeline)
				}
			}
		}
	}
}

func TestPrunedInFlightRecordsAreNotReadAsNulls(t *testing.T) {
	plan := func(field string) *topology.Plan {
		return start(t, optimizer(true, true)+prunable("key: g, aggregate: {n: sum("+field+")}"), 2, nil).Plan()
	}
	before := plan("v")
	name := before.Destinations(before.Edges[0].Out)[0]
	for field, want := range map[string]bool{"v + 1": false, "w": true} {
		if _, misreads := plan(field).MatchInFlight(before.Blueprint())(name); misreads != want {
			t.Errorf("sum(%s) misreads %s: %t", field, name, misreads)
		}
	}
}

// The sink has the name of the operator, so two steps are called o.key.
func TestExchangeIsPrunedOnlyIfNoCheckpointStoresIt(t *testing.T) {
	plan := start(t, prunable("key: g, window: {size: 1s}, aggregate: {v: sum(v)}"), 2, nil).Plan()
	for _, s := range plan.Steps {
		if s.Role != topology.RoleKey {
			continue
		}
		for _, aligned := range []bool{false, true} {
			operator, err := s.New(topology.OperatorContext{Aligned: aligned})
			must(t, err)
			b, want := record.Batch{Records: []record.Record{{Key: []byte("k"), Value: wideEvent.value()}}},
				string(wideEvent.value())
			must(t, operator.Process(&b))
			if aligned && s.Owner.Kind == topology.OperatorOwner {
				want = `{"v":2}`
			}
			if got := string(b.Records[0].Value); got != want {
				t.Errorf("%v, aligned: %t: got %s, want %s", s.Owner, aligned, got, want)
			}
		}
	}
}

func TestPrunedRowsGainAndLoseColumns(t *testing.T) {
	pipeline := func(columns, fields string) string {
		return optimizer(true, true) + strings.Replace(prunable("key: key, aggregate: {v: sum(v)"+fields+"}"),
			"o: {from: a,", "m: {from: a, map: {v: v"+columns+"}}\n  o: {from: m,", 1)
	}
	for _, c := range []struct{ columns, fields, refusal string }{
		{"", "", ""},
		{", note: note, w: int(w)", "", ""},
		{", note: note, w: w", ", w: sum(w)", "reads null"},
		{", note: note, w: int(w)", ", note: last(note)", "prune_state"},
		{", note: note, w: w", ", note: last(note)", "prune_state"},
	} {
		t.Run(c.columns+c.fields, func(t *testing.T) {
			job := start(t, pipeline(", note: note", ""), 2, nil)
			send(t, job, wideEvent)
			must(t, job.Commit(t.Context()))
			err := restartAs(t, job, pipeline(c.columns, c.fields))
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want %q", err, c.refusal)
				}
				return
			}
			must(t, err)
			job.End()
			must(t, job.Commit(t.Context()))
			expect(t, "sums", output(t, job, "out"), rows{"k!": {`{"v":2}`}})
		})
	}
}
