package oracle

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// firstFormRun is what release d4beb77 has made of a formsCase in state form 1.
type firstFormRun struct {
	// Middle is the checkpoint before the edit.
	Middle offline.Saved
	// Shown has the result of shownEntries after the last event.
	Shown, Results, DeadLetters rows
}

// formsCase is a pipeline that is edited in the middle of its events.
type formsCase struct {
	events        []event
	before, after string
}

func formsCases() map[string]formsCase {
	cases := map[string]formsCase{}
	for seed := range 6 {
		random := rand.New(rand.NewPCG(uint64(seed), 7))
		kind := []string{"inner", "left", "inner", "full"}[seed%4]
		cases[fmt.Sprint("join ", seed)] = formsCase{
			beyondEveryInterval(formsEvents(random)),
			formsPipeline("", intervalJoinOf(random, kind)), formsPipeline("added: t, ", intervalJoinOf(random, kind)),
		}

		// Long texts make open panes leave the entry of their key, and many panes make sealed ones leave.
		events := paddedEvents(random, 700)
		window := fmt.Sprintf("window: {size: %dms, every: %dms}, ", 9+200>>seed, 2+random.IntN(7))
		sums := formsPipeline("", window+"aggregate: {n: count(), d: count_distinct(v), l: last(v), c: 'collect(id, 3)'}")
		cases[fmt.Sprint("aggregate ", seed)] = formsCase{
			events, sums, formsPipeline("", window+"aggregate: {l: last(v), m: min(v), d: count_distinct(v), f: first(id)}"),
		}
		cases[fmt.Sprint("top ", seed)] = formsCase{
			events,
			formsPipeline("gone: t, ", window+"top: {n: 1, by: [v]}"), formsPipeline("", window+"top: {n: 3, by: [v]}"),
		}

		// Some of these keys have only open panes, and some only sealed ones.
		sparse := strings.Replace(formsPipeline("", window+"aggregate: {l: last(id)}"), "key: on", "key: v", 1)
		cases[fmt.Sprint("sparse ", seed)] = formsCase{formsEvents(random), sparse, sparse}
	}
	return cases
}

// beyondEveryInterval makes the events behind the watermark late for any join, as they were for the
// release.
func beyondEveryInterval(events []event) []event {
	for i, e := range events {
		if e.late() {
			events[i].time -= 1000
			e.fields["t"] = events[i].time
		}
	}
	return events
}

func intervalJoinOf(random *rand.Rand, kind string) string {
	order := ""
	if kind == "inner" && random.IntN(2) == 0 {
		order = "order: arrival, "
	}
	return fmt.Sprintf(
		"%sjoin: {with: b, key: on, type: %s, between: [%dms, %dms], max_per_key: 25, select: {l: left.id, r: right.id}}",
		order, kind, 20-random.IntN(150), 20+random.IntN(100))
}

// run continues from middle after the edit, or from its own checkpoint if that is nil.
func (c formsCase) run(t *testing.T, middle *offline.Saved) (run firstFormRun) {
	o := offline.Options{Graph: compile(t, c.before), Start: wallClock, Groups: 2, DropState: true}
	job, err := offline.Start(o)
	must(t, err)
	sendWithCrash(t, job, c.events[:len(c.events)/2])
	run.Middle, err = job.Save()
	must(t, err)
	if middle == nil {
		middle = &run.Middle
	}

	o.Graph, o.Groups = compile(t, c.after), 3
	must(t, job.Restore(*middle, o))
	sendWithCrash(t, job, c.events[len(c.events)/2:])
	run.Shown = rows{"o": shownEntries(t, job)}

	job.End()
	must(t, job.Commit(t.Context()))
	for _, e := range job.State()["o"] {
		if e.Table == "panes" || e.Table == "windows" {
			t.Errorf("the table %s keeps %q after the last window", e.Table, e.Key)
		}
	}
	run.Results, run.DeadLetters = wholeRecords(job, "out", true), output(t, job, "dead")
	return run
}

// dropDelayedPairs removes the results of the records behind the watermark that the release's
// checkpoint has buffered with their first times. The release dropped those records later.
func (c formsCase) dropDelayedPairs(results rows) {
	isDelayed := func(result string) bool {
		return slices.ContainsFunc(c.events[:len(c.events)/2], func(e event) bool {
			return e.late() && strings.Contains(result, `"`+e.id()+`"`)
		})
	}
	for key, list := range results {
		results[key] = slices.DeleteFunc(list, isDelayed)
	}
}

func sendWithCrash(t *testing.T, job *offline.Job, events []event) {
	for i, e := range events {
		send(t, job, e)
		if i == 29 {
			must(t, job.Restart(job.Options()))
		}
		if i%10 == 9 {
			must(t, job.Commit(t.Context()))
		}
	}
	must(t, job.Commit(t.Context()))
}

// firstFormRuns reads a file that cannot be written again, because no operator has form 1 any more.
func firstFormRuns(t *testing.T) (runs map[string]firstFormRun) {
	file, err := os.Open("testdata/first-forms.json.gz")
	must(t, err)
	defer file.Close()

	text, err := gzip.NewReader(file)
	must(t, err)
	must(t, json.NewDecoder(text).Decode(&runs))
	return runs
}

func TestConvertedAndNewStateAgreeWithTheFirstForm(t *testing.T) {
	testrun.Slow(t)
	runs := firstFormRuns(t)
	for name, c := range formsCases() {
		t.Run(name, func(t *testing.T) {
			want := runs[name]
			for _, middle := range []*offline.Saved{nil, &want.Middle} {
				got := c.run(t, middle)
				if middle != nil && strings.HasPrefix(name, "join") {
					c.dropDelayedPairs(got.Results)
				}
				expect(t, "state", got.Shown, want.Shown)
				expect(t, "results", got.Results, want.Results)
				expect(t, "dead letters", got.DeadLetters, want.DeadLetters)
			}
		})
	}
}

func TestOnlyWindowsOfTheFirstFormAreRewritten(t *testing.T) {
	runs := firstFormRuns(t)
	for name, c := range formsCases() {
		stored, err := topology.ParseBlueprint([]byte(runs[name].Middle.Blueprint))
		must(t, err)
		for _, step := range topology.Compare(stored, compile(t, c.before).Blueprint(), func(string) bool { return false }) {
			isWindow := step.To == "o" && !strings.HasPrefix(name, "join")
			if topology.Rewrites(&step) != isWindow || step.Empty {
				t.Errorf("%s: %v", name, step.Changes)
			}
		}
	}
}

func TestEqualAggregatesStaySharedInAConversion(t *testing.T) {
	const pipeline = `
compiler: {share_operators: true}
sources:
  a: {topic: a, format: json}
operators:
  one: {from: a, key: key, aggregate: {s: sum(v)}}
  two: {from: a, key: key, aggregate: {s: sum(v)}}
  both: {from: one, key: key, join: {with: two, key: key, ttl: forever, select: {l: left.s, r: right.s}}}
sinks:
  out: {from: both, topic: out}
`
	job, err := offline.Start(offline.Options{Graph: compile(t, pipeline), Start: wallClock})
	must(t, err)
	must(t, job.Commit(t.Context()))
	saved, err := job.Save()
	must(t, err)

	saved.Blueprint = strings.NewReplacer(`"plan_version":6,`, "", `"form":3`, `"form":1`).Replace(saved.Blueprint)
	must(t, job.Restore(saved, job.Options()))
	if got := job.Shortcuts(); len(got) != 1 {
		t.Errorf("the job continues with the shortcuts %q, want one", got)
	}
}
