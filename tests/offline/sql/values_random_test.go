package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// sampleTables declares a stream and a table of samples. Every job stores the rows of the table.
const sampleTables = `SET 'pipeline.name' = 'samples';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE e (id STRING, g INT, x DOUBLE, p VARIANT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
CREATE TABLE t (id STRING PRIMARY KEY NOT ENFORCED, g INT, x DOUBLE, p VARIANT) ` + upserts + `'t');
CREATE TABLE res (id STRING PRIMARY KEY NOT ENFORCED, g INT, x DOUBLE, p VARIANT) ` + upserts + `'res');
CREATE TABLE ids (id STRING PRIMARY KEY NOT ENFORCED) ` + upserts + `'ids');
INSERT INTO ids SELECT id FROM t;
`

// sampleScript is a chain of steps over e or t. kinds has the function that has drawn each step.
type sampleScript struct {
	source string
	kinds  []func(*rand.Rand) sampleStep
	steps  []sampleStep
}

func randomSampleScript(random *rand.Rand) sampleScript {
	s, kinds := sampleScript{source: oneOfThese(random, "t", "t", "e")}, sampleSteps
	if s.source == "e" && random.IntN(3) > 0 {
		s.kinds = append(s.kinds, timedStep)
	}
	for range 1 + random.IntN(3) {
		i := random.IntN(len(kinds))
		s.kinds = append(s.kinds, kinds[i])
		if i == len(sampleSteps)-1 {
			kinds = kinds[:i]
		}
	}
	for _, kind := range s.kinds {
		s.steps = append(s.steps, kind(random))
	}
	return s
}

// text returns the script. Its views are named after prefix.
func (s sampleScript) text(prefix string) string {
	script, previous := sampleTables, s.source
	for i, step := range s.steps {
		name := fmt.Sprint(prefix, i)
		script += fmt.Sprintf("CREATE VIEW %s AS %s;\n", name, strings.ReplaceAll(step.query, "prev", previous))
		previous = name
	}
	return script + "INSERT INTO res SELECT id, g, x, p FROM " + previous
}

// edited draws one step again. A stream cannot be read again, so its script keeps its meaning.
func (s sampleScript) edited(random *rand.Rand) sampleScript {
	if s.source == "t" {
		i := random.IntN(len(s.steps))
		s.steps = slices.Clone(s.steps)
		s.steps[i] = s.kinds[i](random)
	}
	return s
}

var doubleTexts = strings.Fields(`null "NaN" "NaN" "Infinity" "-Infinity" 0 -0.0 0.1 0.2 1.50 2 -7 1e20`)

func doubleOfJSON(t *testing.T, value any) any {
	if value == nil {
		return nil
	}
	x, err := strconv.ParseFloat(fmt.Sprint(value), 64)
	must(t, err)
	return x
}

func randomSample(t *testing.T, random *rand.Rand, id int) (sample, record.Record) {
	x, p := oneOfThese(random, doubleTexts...), freeJSON(random, 2)
	s := sample{fmt.Sprintf("%02d", id), random.IntN(3), doubleOfJSON(t, decodeExactly(t, x)), decodeExactly(t, p)}
	return s, record.Record{
		Key:   fmt.Appendf(nil, `{"id":%q}`, s.id),
		Value: fmt.Appendf(nil, `{"id":%q,"g":%d,"x":%s,"p":%s,"ts":%d}`, s.id, s.g, x, p, 1000*id),
	}
}

// sampleJob is a running script, with the rows that it has got.
type sampleJob struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	script sampleScript
	rows   map[string]sample
	// edits counts the edits that have changed a query.
	edits int
}

func (j *sampleJob) options(s sampleScript) offline.Options {
	o := load(j.t, "job.sql", s.text(oneOfThese(j.random, "v", "w")))
	o.Subtasks, o.Groups, o.Random = 1+j.random.IntN(3), 6, j.random
	return o
}

// feed appends an event, or changes or deletes a row of the table.
func (j *sampleJob) feed(serial int) {
	if j.script.source == "t" {
		serial = j.random.IntN(8)
	}
	s, r := randomSample(j.t, j.random, serial)
	j.rows[s.id] = s
	if j.script.source == "t" && j.random.IntN(6) == 0 {
		r.Value = nil
		delete(j.rows, s.id)
	}
	_, err := j.Append(j.script.source, r)
	must(j.t, err)
}

// edit kills the job, and starts it with an edited script.
func (j *sampleJob) edit() {
	edited := j.script.edited(j.random)
	must(j.t, j.Restart(j.options(edited)))
	if edited.text("") != j.script.text("") {
		j.t.Logf("edited from %s", strings.TrimPrefix(j.script.text("v"), sampleTables))
		j.edits++
	}
	j.script = edited
}

func (j *sampleJob) expectRowsOfModel() {
	got, want := map[string][]any{}, map[string][]any{}
	for _, text := range compactedTopic(j.Job, "res") {
		r := decodeExactly(j.t, text)
		x := nameOfDouble(doubleOfJSON(j.t, memberOf(r, "x")))
		got[memberOf(r, "id").(string)] = []any{memberOf(r, "g"), x, memberOf(r, "p")}
	}
	rows := slices.Collect(maps.Values(j.rows))
	for _, step := range j.script.steps {
		rows = step.model(rows)
	}
	for _, r := range rows {
		want[r.id] = []any{json.Number(strconv.Itoa(r.g)), nameOfDouble(r.x), r.p}
	}
	if !reflect.DeepEqual(got, want) {
		j.t.Fatalf("%s\ngives %v\nwant  %v", strings.TrimPrefix(j.script.text("v"), sampleTables), got, want)
	}
}

func TestRandomQueriesOverNaNAndVariantsThroughKillsAndEdits(t *testing.T) {
	seeds, edits := testrun.Seeds(t, 150), 0
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			j := &sampleJob{t: t, random: random, script: randomSampleScript(random), rows: map[string]sample{}}
			var err error
			j.Job, err = offline.Start(j.options(j.script))
			must(t, err)
			t.Cleanup(j.Close)

			for serial := range 36 {
				j.feed(serial)
				switch random.IntN(12) {
				case 0:
					must(t, j.Restart(j.options(j.script)))
				case 1:
					j.edit()
				case 2, 3, 4:
					must(t, j.Commit(t.Context()))
					if j.script.source == "t" {
						j.expectRowsOfModel()
					}
				default:
					must(t, j.Step(t.Context(), random.IntN(5)))
				}
			}
			j.End()
			must(t, j.Commit(t.Context()))
			j.expectRowsOfModel()
			edits += j.edits
		})
	}
	t.Logf("%d scripts, %d edits of a query", seeds, edits)
}
