package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

// A twin is a pipeline file in which «a|b» is the expression a, or the equal one sql("b"). Guards
// follow b after a semicolon.
var twinExpression = regexp.MustCompile(`«(.*?)\|(.*?)»`)

// inLanguages returns a twin in the language of pipeline files, and with sql("...").
func inLanguages(t *testing.T, twin string) (both [2]*config.Config) {
	inSQL := twinExpression.ReplaceAllStringFunc(twin, func(pair string) string {
		text := twinExpression.FindStringSubmatch(pair)[2]
		return `sql("` + strings.ReplaceAll(text, "; ", `", "`) + `")`
	})

	for i, file := range []string{twinExpression.ReplaceAllString(twin, "$1"), inSQL} {
		var err error
		both[i], err = config.Parse("job.yaml", []byte("version: 1\njob: j\n"+file), nil)
		must(t, err)
	}
	return both
}

func startTwins(t *testing.T, random *rand.Rand, twins [2]*config.Config) (jobs []*offline.Job) {
	for _, c := range twins {
		job, err := offline.Start(offline.Options{Graph: c.Graph, Random: random, Subtasks: 2, Groups: 4})
		must(t, err)
		t.Cleanup(job.Close)
		jobs = append(jobs, job)
	}
	return jobs
}

// editTwins edits a job of each language between two calls of feed, and expects the same steps and
// verdicts. It returns the jobs that have accepted the edit.
func editTwins(t *testing.T, random *rand.Rand, before, now string, feed func(jobs []*offline.Job)) []*offline.Job {
	t.Log(before, "\n", now)
	were, are := inLanguages(t, before), inLanguages(t, now)
	expectSameLines(t, "verdicts", editVerdicts(t, were[0], are[0]), editVerdicts(t, were[1], are[1]))

	jobs := startTwins(t, random, were)
	feed(jobs)

	var edited []*offline.Job
	var steps [2][]string
	for i, job := range jobs {
		o := job.Options()
		o.Graph = are[i].Graph
		if err := job.Restart(o); err != nil {
			t.Log(err)
			continue
		}

		edited = append(edited, job)
		for _, step := range job.Plan().Steps {
			steps[i] = append(steps[i], step.Name)
		}
	}
	expectSameLines(t, "steps", steps[0], steps[1])

	feed(edited)
	return edited
}

// commitToAll writes a record to the topic in. An empty value is a tombstone.
func commitToAll(t *testing.T, random *rand.Rand, jobs []*offline.Job, key, value string) {
	for _, job := range jobs {
		_, err := job.Append("in", record.Record{Key: []byte(key), Value: append([]byte(nil), value...)})
		must(t, err)
		disturb(t, job, random)
		must(t, job.Commit(t.Context()))
	}
}

func wantInBoth(t *testing.T, jobs []*offline.Job, want map[string]string) {
	t.Helper()
	if len(jobs) != 2 {
		t.Fatalf("%d of 2 jobs have accepted the edit", len(jobs))
	}
	for _, job := range jobs {
		wantCompacted(t, job, "out", want)
	}
}

// renamingTwin sums 2 * n by a field, behind random maps and lookups that exchange the names.
func renamingTwin(random *rand.Rand, by string) string {
	file := "sources:\n  in: {topic: in, format: json, fields: {a: int, b: int, n: int}}\n" +
		"  other: {topic: other, format: json, table: true}\n" +
		"sinks: {out: {from: sums, topic: out}, copy: {from: other, topic: copy}}\noperators:\n"
	from, names := "in", map[string]string{"a": "a", "b": "b", "n": "n"}

	for level := range random.IntN(4) {
		step, column := "map: {%s}", "%s: '«%s|%[2]s::BIGINT»'"
		if random.IntN(4) == 0 {
			step, column = "key: key, join: {with: other, at: latest, type: left, select: {%s}}", "%s: left.%s"
		}

		var columns []string
		order := random.Perm(4)
		for i, field := range slices.Sorted(maps.Keys(names)) {
			renamed := []string{"a", "b", "n", "x"}[order[i]]
			columns = append(columns, fmt.Sprintf(column, renamed, names[field]))
			names[field] = renamed
		}

		name := fmt.Sprint("step", level)
		file += fmt.Sprintf("  %s: {from: %s, "+step+"}\n", name, from, strings.Join(columns, ", "))
		from = name
	}

	return file + fmt.Sprintf("  sums: {from: %s, key: '«%s + 1|%[2]s::BIGINT + 1»', "+
		"aggregate: {total: 'sum(«%[3]s * 2|%[3]s::BIGINT * 2»)'}}\n", from, names[by], names["n"])
}

func TestBothLanguagesFollowRenamedColumns(t *testing.T) {
	withSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		sums, want := map[int]int{}, map[string]string{}
		feed := func(jobs []*offline.Job) {
			for range 5 {
				a, n := random.IntN(3), random.IntN(9)
				commitToAll(t, random, jobs, "k", fmt.Sprintf(`{"a":%d,"b":7,"n":%d}`, a, n))
				sums[a] += 2 * n
				want[strconv.Itoa(a+1)] = fmt.Sprintf(`{"total":%d}`, sums[a])
			}
		}

		// The state of a removed lookup would be a loss of its own.
		before := renamingTwin(random, "a")
		for strings.Contains(before, "join:") {
			before = renamingTwin(random, "a")
		}

		wantInBoth(t, editTwins(t, random, before, renamingTwin(random, "a"), feed), want)
		if editTwins(t, random, before, renamingTwin(random, "b"), feed) != nil {
			t.Error("the sums continue under another key")
		}
	})
}

func TestWhichRenamedKeysContinue(t *testing.T) {
	file := func(declared, first, key string) string {
		text := handWritten("m: {from: in, "+first+"}", "out: {from: m, "+key+"aggregate: {c: count()}}")
		return strings.Replace(text, "time: {from: ts, disorder: 1s}, on_late: drop", "fields: {"+declared+"}", 1)
	}
	const texts, decimals, dates = "a: string, b: string", "a: decimal", "a: date"

	for name, c := range map[string]struct{ before, now, want string }{
		"a name":     {file(texts, "map: {x: a}", "key: x, "), file(texts, "map: {y: a}", "key: y, "), "keeps"},
		"a date":     {file(dates, "map: {x: a}", "key: x, "), file(dates, "map: {y: a}", "key: y, "), "keeps"},
		"a decimal":  {file(decimals, "map: {x: a}", "key: x, "), file(decimals, "map: {y: a}", "key: y, "), "keeps"},
		"to decimal": {file(texts, "map: {x: a}", "key: x, "), file(decimals, "map: {y: a}", "key: y, "), "loses"},
		"to date":    {file(texts, "map: {x: a}", "key: x, "), file(dates, "map: {y: a}", "key: y, "), "loses"},
		"gains a type": {
			file(texts, "map: {x: a}", "key: x, "), file(texts, "map: {y: a}", "key: y as int, "), "loses",
		},
		"keeps its type": {
			file(texts, "map: {x: a}", "key: x as int, "), file(texts, "map: {y: a}", "key: y as int, "), "keeps",
		},
		"set before the map": {
			file(texts, "key: lower(b), map: {b: a}", "key: key, "), file(texts, "map: {b: a}", "key: lower(b), "), "loses",
		},
		"moved into the map": {
			file(texts, "map: {x: a}", "key: lower(x), "), file(texts, "map: {x: lower(a)}", "key: x, "), "keeps",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := outcome(t, c.before, c.now); got != c.want {
				t.Errorf("the edit %s, want %s", got, c.want)
			}
		})
	}
}

const twinTable = "sources: {in: {topic: in, format: json, table: true, on_error: drop, " +
	"fields: {a: string, b: string, n: int}}}\n"

// The edit changes the key of the table, and may change a constant in the key of the sink.
func TestBothLanguagesDeleteTheFormerKeysOfASink(t *testing.T) {
	sinkKeys := []string{
		`«{kind: "$", id: key}|KEY_OBJECT(''id'', KEY()::STRING, ''kind'', ''$'')»`,
		`«{id: "i-" + key, kind: "$"}|KEY_OBJECT(''id'', CONCAT(''i-'', KEY()::STRING), ''kind'', ''$'')»`,
		`«{id: sha256(key), kind: "$"}|KEY_OBJECT(''id'', SHA256(KEY()::STRING), ''kind'', ''$'')»`,
		`«[key, 1]|ROW(KEY()::STRING, 1)»`,
	}
	texts := []string{`"x"`, `"7"`, `"1.50"`, `"\"q\""`, `"<é&\u2028\n\u0001"`, `"[1, 2]"`, `"null"`, `""`}

	withSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		pick := func(from ...string) string { return from[random.IntN(len(from))] }
		sinkKey := pick(sinkKeys...)
		twin := func(by, kind string) string {
			return twinTable + fmt.Sprintf("operators: {sums: {from: in, key: '«%s + \"\"|%[1]s::STRING»', "+
				"aggregate: {c: count()}}}\nsinks: {out: {from: sums, topic: out, key: '%s'}}",
				by, strings.ReplaceAll(sinkKey, "$", kind))
		}

		now := twin("b", pick("old", "new", "new"))
		fresh := startTwins(t, random, inLanguages(t, now))
		jobs := editTwins(t, random, twin("a", "old"), now, func(jobs []*offline.Job) {
			for id, text := range texts {
				row := fmt.Sprintf(`{"a":%s,"b":%s}`, text, pick(texts...))
				commitToAll(t, random, slices.Concat(jobs, fresh), strconv.Itoa(id), row)
			}
		})
		if len(jobs) != len(fresh) {
			t.Fatal("the edit was refused")
		}
		for i, job := range jobs { // the languages escape < differently
			wantCompacted(t, job, "out", compactedTopic(fresh[i], "out"))
		}
	})
}

// Each row refers to the row 7 % n. The edit removes the guard, and each excused row then changes.
func TestBothLanguagesHaveGuards(t *testing.T) {
	const (
		plain   = "«7 % n|MOD(7, n::BIGINT)»"
		guarded = "«guarded(7 % n, n != 0)|MOD(7, n::BIGINT); n::BIGINT <> 0»"
		join    = "join: {with: in, type: left, select: {n: right.n}}}}\nsinks: {out: {from: j, topic: out}"
		view    = "operators: {v: {from: in, map: {ref: '$'}}, j: {from: v, key: ref, " + join
	)
	files := []string{"operators: {j: {from: in, key: '$', " + join + "}", view + "}", view + ", v: {from: v, topic: v}}"}

	withSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		rows, excuses := map[int]int{}, true
		file := twinTable + files[random.IntN(len(files))]

		feed := func(jobs []*offline.Job) {
			for _, id := range random.Perm(5) {
				n := random.IntN(2) * (2 + random.IntN(4))
				value := fmt.Sprintf(`{"n":%d}`, n)
				rows[id] = n
				if n == 0 && !excuses {
					value = ""
					delete(rows, id)
				}
				commitToAll(t, random, jobs, strconv.Itoa(id), value)
			}

			want := map[string]string{}
			for id, n := range rows {
				want[strconv.Itoa(id)] = `{"n":null}`
				if other, found := rows[7%max(n, 1)]; found && n > 0 {
					want[strconv.Itoa(id)] = fmt.Sprintf(`{"n":%d}`, other)
				}
			}
			wantInBoth(t, jobs, want)
			excuses = false
		}
		editTwins(t, random, strings.Replace(file, "$", guarded, 1), strings.Replace(file, "$", plain, 1), feed)
	})
}
