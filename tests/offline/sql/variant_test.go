package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// variantTables has a stream and a table with the same columns. text is p as a string, and r has p too.
const variantTables = `SET 'pipeline.name' = 'variants';
CREATE TABLE e (id INT, g INT, p VARIANT, text STRING, path STRING, r ROW<p VARIANT>,
  ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, g INT, p VARIANT, text STRING, path STRING) ` + upserts + `'t');
CREATE TABLE res (k STRING PRIMARY KEY NOT ENFORCED, v VARIANT) ` + upserts + `'res');
CREATE FUNCTION same(x VARIANT) RETURNS VARIANT LANGUAGE GO;
`

// freeRow is a row of e or t, with p as encoding/json decodes it.
type freeRow struct {
	id, g int
	p     any
	// member is the name that the column path selects.
	member string
}

// freeModel has the rows of e, and the current rows of t, each in the order of id.
type freeModel struct{ e, t []freeRow }

// byKey is the expected content of res.
type byKey = map[string]any

// perRow returns a model that gives one value for each row.
func perRow(rows []freeRow, value func(freeRow) any) byKey {
	want := byKey{}
	for _, r := range rows {
		want[fmt.Sprint(r.id)] = value(r)
	}
	return want
}

// perGroup returns a model that gives one value for the values p of each g.
func perGroup(rows []freeRow, value func([]any) any) byKey {
	groups, want := map[int][]any{}, byKey{}
	for _, r := range rows {
		groups[r.g] = append(groups[r.g], r.p)
	}
	for g, values := range groups {
		want[fmt.Sprint(g)] = value(values)
	}
	return want
}

func lastPresent(values []any) any {
	for _, v := range slices.Backward(values) {
		if v != nil {
			return v
		}
	}
	return nil
}

func memberOf(value any, name string) any {
	object, _ := value.(map[string]any)
	return object[name]
}

func (m freeModel) partner(r freeRow) any {
	if i := slices.IndexFunc(m.t, func(other freeRow) bool { return other.id == r.g }); i >= 0 {
		return m.t[i].p
	}
	return nil
}

// members returns the JSON type and the value of each member of each p.
func members(rows []freeRow) byKey {
	names := map[reflect.Type]any{
		reflect.TypeFor[json.Number](): "number", reflect.TypeFor[string](): "string", reflect.TypeFor[bool](): "boolean",
		reflect.TypeFor[[]any](): "array", reflect.TypeFor[map[string]any](): "object",
	}
	want := byKey{}
	for _, r := range rows {
		object, _ := r.p.(map[string]any)
		for name, v := range object {
			want[fmt.Sprint(r.id, ":", name)] = []any{names[reflect.TypeOf(v)], v}
		}
	}
	return want
}

const listsMembers = `SELECT CAST(id AS STRING) || ':' || name, CAST(ARRAY[CAST(JSON_TYPE(v) AS VARIANT), v] AS VARIANT)
  FROM %s, UNNEST(TRY_CAST(%s AS MAP<STRING, VARIANT>)) AS u (name, v)`

// variantQueries pairs each query with its model. A query that starts with FROM gives (id, p).
var variantQueries = []struct {
	query string
	want  func(freeModel) byKey
}{
	{"FROM e", func(m freeModel) byKey { return perRow(m.e, func(r freeRow) any { return r.p }) }},
	{"FROM (SELECT id, r.p FROM e)", func(m freeModel) byKey { return perRow(m.e, func(r freeRow) any { return r.p }) }},
	{"FROM (SELECT id, v AS p FROM e, UNNEST(ARRAY[p]) AS u (v))",
		func(m freeModel) byKey { return perRow(m.e, func(r freeRow) any { return r.p }) }},
	{"FROM (SELECT id, same(p) AS p FROM t)", func(m freeModel) byKey {
		return perRow(m.t, func(r freeRow) any { return r.p })
	}},
	{"FROM (SELECT id, VARIANT_GET(PARSE_JSON(text, TRUE), path) AS p FROM e)", func(m freeModel) byKey {
		return perRow(m.e, func(r freeRow) any { return memberOf(r.p, r.member) })
	}},
	{"FROM (SELECT id, NAMED_ROW('r', p).r.a['b c'] AS p FROM t)", func(m freeModel) byKey {
		return perRow(m.t, func(r freeRow) any { return memberOf(memberOf(r.p, "a"), "b c") })
	}},
	{fmt.Sprintf(listsMembers, "e", "PARSE_JSON(text, TRUE)"), func(m freeModel) byKey { return members(m.e) }},
	{"FROM (SELECT a.id, CAST(ARRAY[a.p, b.p] AS VARIANT) AS p FROM t a LEFT JOIN t b ON a.g = b.id)",
		func(m freeModel) byKey { return perRow(m.t, func(r freeRow) any { return []any{r.p, m.partner(r)} }) }},
	{"FROM (SELECT a.id, b.p FROM e a JOIN e b ON a.id = b.id AND a.ts = b.ts)", func(m freeModel) byKey {
		return perRow(m.e, func(r freeRow) any { return r.p })
	}},
	{"FROM (SELECT g AS id, p FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY t.id) = 1)",
		func(m freeModel) byKey { return perGroup(m.t, func(all []any) any { return all[0] }) }},
	{"FROM (SELECT g AS id, p FROM e QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY ts DESC) = 1)",
		func(m freeModel) byKey { return perGroup(m.e, func(all []any) any { return all[len(all)-1] }) }},
	{"FROM (SELECT id, p FROM t ORDER BY id LIMIT 3)", func(m freeModel) byKey {
		return perRow(m.t[:min(3, len(m.t))], func(r freeRow) any { return r.p })
	}},
	{"FROM (SELECT g AS id, CAST(ARRAY_AGG(p ORDER BY t.id) AS VARIANT) AS p FROM t GROUP BY g)",
		func(m freeModel) byKey { return perGroup(m.t, func(all []any) any { return all }) }},
	{"FROM (SELECT g AS id, MAX_BY(p, t.id) AS p FROM t GROUP BY g)",
		func(m freeModel) byKey { return perGroup(m.t, lastPresent) }},
	{"FROM (SELECT g AS id, LAST_VALUE(p) AS p FROM e GROUP BY g)",
		func(m freeModel) byKey { return perGroup(m.e, lastPresent) }},
	{"FROM (SELECT g AS id, LAST_VALUE(p) AS p FROM TUMBLE(e, ts, INTERVAL '1' DAY) GROUP BY g, window_start, window_end)",
		func(m freeModel) byKey { return perGroup(m.e, lastPresent) }},
	{"FROM (SELECT id, LAG(p) OVER (ORDER BY ts) AS p FROM e)", func(m freeModel) byKey {
		return perRow(m.e, func(r freeRow) any { return append([]freeRow{{}}, m.e...)[r.id].p })
	}},
}

var (
	freeNames   = []string{"a", "b c", "", "A", "é", "<x>", "1", "😀"}
	freeScalars = strings.Fields(`null true false 0 12 -7 1.5 1.50 15e-1 -0.0 1E+2 1e999 0.000000001 9007199254740993
		18446744073709551616 0.1234567890123456789012345678901234567890123 "" "007" "12" "null" "[1]" "{\"a\":1}"
		"\u00e9\n\\" "a\u0020<b>" "\ud83d\ude00" "\u0000"`)
)

// freeJSON returns a random value with irregular space, and perhaps with repeated names.
func freeJSON(random *rand.Rand, depth int) string {
	kind := random.IntN(4)
	if depth == 0 || kind == 0 {
		return freeScalars[random.IntN(len(freeScalars))]
	}

	parts := make([]string, random.IntN(4))
	for i := range parts {
		parts[i] = freeJSON(random, random.IntN(depth))
		if kind > 1 {
			parts[i] = `"` + freeNames[random.IntN(1+random.IntN(len(freeNames)))] + `":` + parts[i]
		}
	}
	list := strings.Join(parts, []string{",", ",", " ,\n"}[random.IntN(3)])
	if kind > 1 {
		return "{" + list + "}"
	}
	return "[" + list + "]"
}

func decodeExactly(t *testing.T, text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	must(t, d.Decode(&value))
	return value
}

// randomFreeRow returns a row and its record.
func randomFreeRow(t *testing.T, random *rand.Rand, id int) (freeRow, record.Record) {
	text := freeJSON(random, 4)
	if random.IntN(4) == 0 { // equal numbers with different digits often replace each other
		text = []string{"1.5", "1.50", `{"a":1.5}`, `{"a":1.50}`}[random.IntN(4)]
	}
	r := freeRow{id, random.IntN(3), decodeExactly(t, text), freeNames[random.IntN(3)]}
	quoted, err := json.Marshal(text)
	must(t, err)
	value := fmt.Appendf(nil, `{"id":%d,"g":%d,"p":%s,"text":%s,"path":"$['%s']","ts":%d,"r":{"p":%[3]s}}`,
		id, r.g, text, quoted, r.member, 1000*id)
	return r, record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: value}
}

func TestRandomVariantsStayIntactThroughCrashes(t *testing.T) {
	for seed := range testrun.Seeds(t, 10*uint64(len(variantQueries))) {
		c := variantQueries[seed%uint64(len(variantQueries))]
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			query := c.query
			if strings.HasPrefix(query, "FROM") {
				query = "SELECT CAST(id AS STRING), p " + query
			}
			job, model := runOnFreeRows(t, rand.New(rand.NewPCG(seed, 0)), variantTables+"INSERT INTO res "+query)

			got := byKey{}
			for _, text := range compactedTopic(job, "res") {
				result := decodeExactly(t, text)
				got[memberOf(result, "k").(string)] = memberOf(result, "v")
			}
			if want := c.want(model); !reflect.DeepEqual(got, want) {
				t.Errorf("%s gives\n%#v, want\n%#v", query, got, want)
			}
		})
	}
}

// runOnFreeRows runs a script to the end of random input. It crashes and rescales the job at random.
func runOnFreeRows(t *testing.T, random *rand.Rand, script string) (*offline.Job, freeModel) {
	o := load(t, "job.sql", script)
	o.Subtasks, o.Groups, o.Random = 1+random.IntN(3), 6, random
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	send := func(topic string, r record.Record) {
		if slices.Contains(o.Graph.Inputs(nil), topic) {
			_, err := job.Append(topic, r)
			must(t, err)
		}
	}

	var model freeModel
	current := map[int]freeRow{}
	for id := range 40 {
		event, r := randomFreeRow(t, random, id)
		model.e = append(model.e, event)
		send("e", r)

		changed, r := randomFreeRow(t, random, random.IntN(6))
		current[changed.id] = changed
		if random.IntN(8) == 0 {
			r.Value = nil
			delete(current, changed.id)
		}
		send("t", r)

		switch random.IntN(8) {
		case 0:
			o.Subtasks = 1 + random.IntN(3)
			must(t, job.Restart(o))
		case 1, 2:
			must(t, job.Commit(t.Context()))
		default:
			must(t, job.Step(t.Context(), random.IntN(5)))
		}
	}
	job.End()
	must(t, job.Commit(t.Context()))

	for _, id := range slices.Sorted(maps.Keys(current)) {
		model.t = append(model.t, current[id])
	}
	return job, model
}

// A STRING has lost the JSON type of its value, so its stored text must not be read as a VARIANT.
func TestStoredStringsDoNotBecomeVariants(t *testing.T) {
	for _, query := range []string{
		"SELECT CAST(g AS STRING), LAST_VALUE(p) FROM e GROUP BY g",
		"SELECT CAST(g AS STRING), p FROM e QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY id) = 1",
		"SELECT CAST(a.id AS STRING), b.p FROM e a JOIN e b ON a.g = b.g AND b.id = 1",
	} {
		script := variantTables + "INSERT INTO res " + query
		job, err := offline.Start(load(t, "job.sql", strings.ReplaceAll(script, "VARIANT", "STRING")))
		must(t, err)
		t.Cleanup(job.Close)
		_, err = job.Append("e", record.Record{Value: []byte(`{"id":1,"g":1,"p":{"a":1},"ts":1}`)})
		must(t, err)
		must(t, job.Commit(t.Context()))

		if err := job.Restart(load(t, "job.sql", script)); !strings.Contains(fmt.Sprint(err), "would lose state") {
			t.Errorf("%s: the edit gives %v", query, err)
		}
	}
}

func TestTablesThatCannotHoldAVariant(t *testing.T) {
	const kafka, files = "'connector' = 'kafka', 'topic' = 'o', ", "'connector' = 'filesystem', 'path' = 'file:///o', "
	const avro = `'format' = 'avro', 'avro.schema' = ` +
		`'{"type":"record","name":"r","fields":[{"name":"id","type":"int"},{"name":"p","type":"string"}]}')`
	const registry = "'format' = 'avro-confluent', 'avro-confluent.url' = 'http://127.0.0.1:1')"
	for table, want := range map[string]string{
		"(id INT, p VARIANT) WITH (" + kafka + "'format' = 'csv')":     "a VARIANT in CSV",
		"(id INT, p VARIANT) WITH (" + kafka + "'format' = 'avro')":    "a VARIANT in Avro",
		"(id INT, p VARIANT) WITH (" + kafka + avro:                    "a VARIANT in Avro",
		"(id INT, p VARIANT) WITH (" + files + "'format' = 'csv')":     "a VARIANT in CSV",
		"(id INT, p VARIANT) WITH (" + files + "'format' = 'parquet')": "a VARIANT in Parquet",

		"(id INT, p VARIANT) WITH (" + kafka + registry:                                     "a VARIANT in Avro",
		"(id INT, p VARIANT) PARTITIONED BY (p) WITH (" + files + "'format' = 'json')":      "part of a key",
		"(id INT, p VARIANT PRIMARY KEY NOT ENFORCED) " + upserts + "'o')":                  "part of a key",
		"(id INT, p VARIANT METADATA FROM 'headers') WITH (" + kafka + "'format' = 'json')": "METADATA",
	} {
		script := variantTables + "CREATE TABLE o " + table + "; INSERT INTO o SELECT id, p FROM e"
		if _, err := config.ParseWith("job.sql", []byte(script), goFunctions(t)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s gives %v, want %s", table, err, want)
		}

		if strings.HasPrefix(want, "a VARIANT in") { // follow the advice
			script = variantTables + "CREATE TABLE o " + strings.Replace(table, "VARIANT", "STRING", 1) +
				"; INSERT INTO o SELECT id, JSON_STRING(p) FROM e"
			load(t, "job.sql", script)
		}
	}
}

func TestATestFileComparesVariants(t *testing.T) { runTestFile(t, "testdata/variants_test.yaml") }
