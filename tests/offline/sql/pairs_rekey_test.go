package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// Each test compares a lookup that has a key with a broadcast, which needs no new keys after an edit.

// delayTable keeps a table loading until the next Deliver.
func (j ruleJob) delayTable(topic string) {
	_, err := j.AppendHeld(topic, record.Record{Key: []byte(`{"id":99}`), Value: []byte(`{"id":99,"n":9,"e":"e9"}`)})
	must(j.t, err)
}

// interrupt takes a checkpoint after some steps. It reports whether records were on their way to a lookup.
func (j ruleJob) interrupt(steps int) bool {
	must(j.t, j.Step(j.t.Context(), steps))
	must(j.t, j.Checkpoint(j.t.Context()))
	saved, err := j.Save()
	must(j.t, err)
	for _, f := range saved.InFlight {
		if strings.Contains(fmt.Sprint(f.Handle.Channels), " as a table") {
			return true
		}
	}
	return false
}

func TestWaitingRecordsRegainTheirOrderForANewReader(t *testing.T) {
	const looksUp = "(SELECT a.id, a.pt, b.e FROM s a JOIN u FOR SYSTEM_TIME AS OF a.pt b ON "
	for stream, lanes := range map[string]bool{
		"s":                    false,
		looksUp + "a.n = b.n)": true,
		"(SELECT id, pt, c AS e FROM s, UNNEST(ARRAY[e, 'e7', 'e0', 'e4']) t(c))":                            true,
		"(SELECT id, pt, MAX(e) OVER (PARTITION BY id ORDER BY pt) e FROM s)":                                true,
		"(SELECT a.id, a.pt, a.e FROM s a JOIN u FOR SYSTEM_TIME AS OF a.pt b ON a.id = b.id WHERE b.n > 0)": false,
	} {
		t.Run(stream, func(t *testing.T) {
			script := strings.Replace(appendedPairs(""), "INSERT INTO o ", "", 1) +
				"CREATE VIEW v AS SELECT x.id, y.n FROM " + stream + " x JOIN u FOR SYSTEM_TIME AS OF x.pt y ON x.e = y.e;" +
				"INSERT INTO counted SELECT id, 0, MAX(n) FROM v GROUP BY id;"
			run := func(script string, lanes bool) ruleJob {
				job := startRuleJob(t, script, offline.Options{Subtasks: 3})
				if job.hasLanes() != lanes {
					t.Errorf("the job has the shortcuts %q", job.Shortcuts())
				}
				for i := range 9 {
					job.put("u", i, fmt.Sprintf(`"n":%d,"e":"e%[1]d"`, i))
				}
				job.delayTable("u")
				for i := range 30 {
					job.put("s", 1, fmt.Sprintf(`"n":%d,"e":"e%[1]d"`, i/3))
				}
				job.commit(nil)

				must(t, job.edit(load(t, "job.sql", script+"INSERT INTO o SELECT id, n FROM v").Graph))
				job.Deliver("u", 0)
				job.finish()
				return job
			}
			wantSameOrder(t, run(script, lanes), run(rulesOff+script, false))
		})
	}
}

func TestInFlightRecordsFollowALookupToItsNewKey(t *testing.T) {
	script := appendedPairs(pairLookup + "x.e = y.e")
	interrupted := 0
	run := func(script string, seed int) ruleJob {
		options := offline.Options{Subtasks: 2, Unaligned: true, Random: rand.New(rand.NewPCG(uint64(seed), 0))}
		job := startRuleJob(t, script, options)
		job.pairRounds(1, 0, 1)
		for i := range 60 {
			job.put("s", i%3, fmt.Sprintf(`"e":"e%d"`, i/2))
		}
		if job.interrupt(seed) && job.hasLanes() {
			interrupted++
		}
		must(t, job.edit(load(t, "job.sql", strings.Replace(script, "x.e =", "LOWER(x.e) =", 1)).Graph))
		job.interrupt(seed) // the recomputation is unfinished
		further := strings.Replace(script, "x.e =", "LOWER(x.e) =", 1) + "; INSERT INTO counted SELECT id, 0, n FROM s"
		must(t, job.edit(load(t, "job.sql", further).Graph))
		job.finish()
		return job
	}

	plain := run(rulesOff+script, 0)
	for seed := range 12 {
		wantSameOrder(t, run(script, seed), plain)
	}
	if interrupted == 0 {
		t.Error("no checkpoint had in-flight records")
	}
}

func TestALookupComparesOtherColumnsOfBothSides(t *testing.T) {
	for _, settings := range []string{"", rulesOff} {
		job := startRuleJob(t, settings+appendedPairs(pairLookup+"x.e = y.e"), offline.Options{Subtasks: 2})
		job.put("u", 1, `"n":1,"e":"a","m":5`)
		job.put("u", 2, `"n":2,"e":"b","m":6`)
		job.delayTable("u")
		job.put("s", 1, `"e":"a","m":6`)
		job.commit(nil)

		before, edited := job.Options().Graph, load(t, "job.sql", settings+appendedPairs(pairLookup+"x.m = y.m")).Graph
		if err := job.edit(edited); err == nil || !strings.Contains(err.Error(), "until it has caught up") {
			t.Fatalf("with a waiting record: got %v", err)
		}
		must(t, job.edit(before))
		job.Deliver("u", 0)
		job.commit(nil)

		must(t, job.edit(edited))
		job.put("s", 1, `"e":"a","m":6`)
		job.finish()
		var got string
		for _, r := range job.Output("o") {
			got += string(r.Value)
		}
		if got != `{"p":1,"q":1}{"p":1,"q":2}` {
			t.Errorf("got %s", got)
		}
	}
}

// lookupOfPairs looks up the pairs of a regular join. Only a pipeline file can do that.
const lookupOfPairs = `version: 1
job: j
sources:
  s: {topic: s, format: json}
  z: {topic: z, format: json}
  u: {topic: u, format: json, table: true}
sinks:
  counted: {from: counts, topic: counted}
operators:
  l: {from: s, map: {a: sql("m::BIGINT")}}
  w: {from: z, key: id % 50, join: {with: u, key: id % 50, select: {id: left.id, m: right.m, n: right.n}, ttl: forever}}
  r: {from: w, map: {id: sql("id::BIGINT"), b: sql("m::BIGINT"), c: sql("n::BIGINT")}}
  out:
    from: l
    join: {with: r, broadcast: true, on: 'sql("(^left.a^::BIGINT = ^right.b^::BIGINT)")', select: {id: right.id}}
  counts: {from: out, key: id, aggregate: {n: count()}, table: true}
`

const withKeys, withoutKeys = "optimizer: {sql_rules: 1}\n", "optimizer: {rules: false}\n"

// editedFile is a job of a pipeline file, in which ^ stands for a backtick.
type editedFile struct {
	ruleJob
	text string
}

func startFile(t *testing.T, text string, o offline.Options) *editedFile {
	o.Graph = load(t, "job.yaml", strings.ReplaceAll(text, "^", "`")).Graph
	job := &editedFile{startRuleGraph(t, o), text}
	if strings.HasSuffix(text, withKeys) && job.Shortcuts() == nil {
		t.Fatal("the lookup has no key")
	}
	return job
}

func (f *editedFile) replace(pairs ...string) {
	f.t.Helper()
	f.text = strings.NewReplacer(pairs...).Replace(f.text)
	must(f.t, f.edit(load(f.t, "job.yaml", strings.ReplaceAll(f.text, "^", "`")).Graph))
}

// expirePairs lets all pairs of the join w expire.
func (f *editedFile) expirePairs() {
	for range 3 {
		f.commit(nil)
		f.Wait(3 * time.Hour)
		f.putNow("u", -1, `"k":0`)
		f.putNow("z", -2, `"k":0`)
	}
	f.commit(nil)
	if pairs := entriesOf(f.Job, "w.rows rows"); len(pairs) > 0 {
		f.t.Fatalf("the join still has %d pairs", len(pairs))
	}
}

// putNow is put with the current time.
func (f *editedFile) putNow(topic string, id int, value string) {
	_, err := f.Append(topic, record.Record{
		Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,%s}`, id, value),
		Timestamp: f.Now().UnixMilli(),
	})
	must(f.t, err)
}

// lookUpAll appends a record for each number of pairRounds.
func (f *editedFile) lookUpAll() {
	for i := range 50 {
		f.put("s", i, fmt.Sprintf(`"m":%d`, i-5))
	}
}

func TestALookupKeepsExpiredPairsUnderAnotherKey(t *testing.T) {
	testrun.Slow(t)
	interrupted := 0
	run := func(text string, seed int) []string {
		options := offline.Options{Subtasks: 2, Unaligned: true, Random: rand.New(rand.NewPCG(uint64(seed), 0))}
		job := startFile(t, text, options)
		job.commit(nil)
		job.replace("forever", "1h")
		job.pairRounds(1, 0, 9)
		job.expirePairs()
		for id := range 40 {
			job.putNow("z", id, `"k":0`)
		}
		job.commit(nil)

		for i, edit := range [][]string{
			{"right.b", "right.c"}, {"sinks:", "sinks:\n  appended: {from: out, topic: appended}"},
			{"right.c", "right.b"}, {" = ", " >= "},
		} {
			for id := range 50 {
				numbers := []any{id + i, "null", id / 2}
				job.putNow("u", id, fmt.Sprintf(`"m":%v,"n":%v`, numbers[(id+i)%3], numbers[(id+2*i)%3]))
			}
			if job.interrupt(3*seed) && job.Shortcuts() != nil {
				interrupted++
			}
			job.replace(edit...)
			job.commit(nil)
			job.lookUpAll()
			job.commit(nil)
		}
		return job.finish()
	}

	want := run(lookupOfPairs+withoutKeys, 0)
	for seed := range 8 {
		wantRuleRows(t, run(lookupOfPairs+withKeys, seed), want)
	}
	if interrupted == 0 {
		t.Error("no checkpoint had in-flight records")
	}
}

// The rows of a table leave a join only once they are final, and their pairs then leave the lookup too.
func TestAPairThatReturnsReplacesItsRowInALookup(t *testing.T) {
	job := startFile(t, strings.NewReplacer(
		"  w: {from: z", "  groups: {from: z, key: id, aggregate: {id: max(id)}, table: true, ttl: 1h, final: true}\n"+
			"  w: {from: groups", "forever", "1h",
	).Replace(lookupOfPairs)+withKeys, offline.Options{})
	for _, row := range []string{`"m":1`, `"m":2`} {
		job.expirePairs()
		job.putNow("u", 1, row)
		job.putNow("z", 1, row)
		job.commit(nil)
	}
	job.lookUpAll()
	wantRuleRows(t, job.finish(), []string{`{"n":1}`})
}

// The stored checkpoint has an expired pair with a lookup key, and one without.
func TestStoredRowsWithoutALookupKeyGetOne(t *testing.T) {
	job := startFile(t, strings.Replace(lookupOfPairs, "forever", "1h", 1)+withKeys, offline.Options{})
	for id, row := range []string{`"m":1,"n":7`, `"n":7`} {
		job.put("u", id, row)
		job.put("z", id, row)
	}
	job.expirePairs()
	must(t, job.Restore(storedCheckpoint(t, "testdata/lookup-keys-1.json", job.Job), job.Options()))

	job.lookUpAll()
	job.replace("right.b", "right.c")
	job.finish()
	wantCompacted(t, job.Job, "counted", map[string]string{"0": `{"n":1}`, "1": `{"n":1}`})
}

func TestHeldRecordsEnterEachKindOfLookupAgain(t *testing.T) {
	const timed = ", time: {from: id, disorder: 1s, order: on_demand}}"
	ofTable := []string{"from: w", "from: u", "  w: {", "  # {", "  z: {", "  # {"}
	sorted := []string{
		"count()}, table: true", "count()}, table: true, order: arrival",
		"topic: s, format: json}", "topic: s, format: json, table: true" + timed,
		"  l: {from: s", "  first: {from: s, filter: m != 0, table: false}\n  l: {from: first",
		"operators:\n", "  appended: {from: hours, topic: appended}\noperators:\n" +
			"  hours: {from: out, key: id, aggregate: {n: count()}, window: {size: 1h}}\n",
	}
	for name, c := range map[string]struct {
		// edit comes while the recomputation is unfinished.
		variant, edit []string
		copied        bool
	}{
		"expiring pairs": {variant: []string{"forever", "1h"}},
		"two inputs": {variant: append([]string{
			"from: l\n", "from: [l, twice]\n", "  out:", `  twice: {from: s, map: {a: sql("m::BIGINT")}}` + "\n  out:",
		}, ofTable...)},
		"sorted copy": {variant: slices.Concat(sorted, ofTable), copied: true},
		"becomes its copy": {
			variant: slices.Concat(sorted[2:], ofTable, []string{"sinks:", "sinks:\n  prompt: {from: out, topic: prompt}"}),
			copied:  true, edit: []string{"prompt: {", "# {"},
		},
		"gains a copy": {variant: slices.Concat(sorted[2:], ofTable), edit: sorted[:2]},
		"equal times": {variant: append([]string{
			"topic: s,", "topic: s, on_late: drop, time: {from: id, disorder: 0s},",
			"  l: {from: s, map: {", "  first: {from: s, key: id, window: {size: 1s}, aggregate: {i: max(id), m: count() * 9}}" +
				"\n  l: {from: first, map: {i: i, ",
			"{id: right.id}", "{id: right.id, i: left.i}", "count()}, table", "'collect(i, 99)'}, table",
		}, ofTable...)},
		"another edit": {variant: ofTable, edit: []string{"map: {a:", "map: {unread: id, a:"}},
	} {
		t.Run(name, func(t *testing.T) {
			rows := func(text string) []string {
				job := startFile(t, strings.NewReplacer(c.variant...).Replace(text), offline.Options{Subtasks: 2})
				job.delayTable("u")
				for id := range 20 {
					job.put("z", id, `"m":0`)
				}
				job.put("z", 99, `"m":0`)
				job.lookUpAll()
				job.put("s", 5000, `"m":9`)
				job.commit(nil)
				if copied := job.Plan().Blueprint().Operator("out").Copied; copied != c.copied {
					t.Fatalf("the lookup has a sorted copy: %t", copied)
				}

				job.replace("right.b", "right.c")
				must(t, job.Checkpoint(t.Context()))
				job.replace(c.edit...)
				job.Deliver("u", 0)
				return job.finish()
			}
			want := rows(lookupOfPairs + withoutKeys)
			if len(want) == 0 {
				t.Fatal("no record has a match")
			}
			wantRuleRows(t, rows(lookupOfPairs+withKeys), want)
		})
	}
}
