package sql

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
)

const notedWatermark = ", WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"

// notedScript reads the stream s, whose column note has the given type.
func notedScript(query, noteType string) string {
	const rest = ", ts TIMESTAMP(3), pt AS PROCTIME()" + notedWatermark +
		") WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = "
	end := strings.LastIndex(query, ";") + 1
	return "SET 'pipeline.name' = 'notes'; SET 'table.exec.state.ttl' = '0';" +
		"CREATE TABLE s (k INT, v INT, note " + noteType + rest + "'s');" +
		declareTarget("res") + query[:end] + "INSERT INTO res " + query[end:]
}

// sendNoted sends a record for each v. Its key is the last digit of v, and its time is v seconds.
func (b *bankJob) sendNoted(note string, values ...int) {
	for _, v := range values {
		value := fmt.Appendf(nil, `{"k":%d,"v":%d,"note":%s,"ts":%d}`, v%10, v, note, 1000*v)
		b.send("s", record.Record{Value: value, Timestamp: int64(1000 * v)})
	}
	b.commit()
}

// expectValues ends the input, and compares the column v of res.
func (b *bankJob) expectValues(want ...int) {
	b.t.Helper()
	var got []int
	for _, text := range b.finishedRows("res") {
		var row struct{ V int }
		must(b.t, json.Unmarshal([]byte(text), &row))
		got = append(got, row.V)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		b.t.Errorf("got %v, want %v", got, want)
	}
}

func lastNoted(columns string) string {
	return bestOf(columns, "s", "PARTITION BY k ORDER BY pt DESC", 1)
}

// retyping has two types of note, and a value of each.
type retyping struct{ from, before, to, after string }

// run stores the records 11, 12 and 13, changes the type, and sends 21.
func (r retyping) run(t *testing.T, query string) *bankJob {
	job := newBank(t, 1)
	job.start(notedScript(query, r.from))
	job.sendNoted(r.before, 11, 12, 13)

	_, err := job.edit(notedScript(query, r.to))
	must(t, err)
	job.sendNoted(r.after, 21)
	return job
}

// queriesWithoutNote returns queries with their results after retyping.run.
func queriesWithoutNote() map[string][]int {
	const ttl, ordered = "SET 'table.exec.state.ttl' = '1 h';", "SET 'weir.order' = 'time';"
	const pruned = "SET 'weir.optimizer.prune_state' = 'true';"
	const all = "CREATE VIEW a AS SELECT * FROM s;"
	return map[string][]int{
		lastNoted("k, v"):                {12, 13, 21},
		ttl + lastNoted("k, v"):          {12, 13, 21},
		pruned + lastNoted("k, v"):       {12, 13, 21},
		lastNoted("v, v"):                {12, 13, 21},
		lastNoted("0, SUM(v)"):           {46},
		ordered + lastNoted("0, SUM(v)"): {46},
		bestOf("0, SUM(v)", "s", "PARTITION BY k ORDER BY ts DESC", 1):           {46},
		bestOf("k, v", "s", "PARTITION BY k ORDER BY ts", 1):                     {11, 12, 13},
		bestOf("v, v", "s", "ORDER BY v DESC", 3):                                {12, 13, 21},
		bestOf("n, v", "s", "ORDER BY v DESC", 3):                                {12, 13, 21},
		bestOf("n, v", "("+lastNoted("k, v")+")", "ORDER BY v", 2):               {12, 13},
		ordered + all + "SELECT k, SUM(v) FROM a GROUP BY k":                     {12, 13, 32},
		all + "SELECT a.k, a.v + b.v FROM a JOIN a b ON a.k = b.k AND a.v < b.v": {32},
		all + "SELECT v, SUM(v) OVER (PARTITION BY k ORDER BY ts) FROM a":        {11, 12, 13, 32},
	}
}

func TestAnUnreadColumnMayGetAnyType(t *testing.T) {
	for query, want := range queriesWithoutNote() {
		for _, r := range []retyping{{"STRING", `"x"`, "INT", "5"}, {"DECIMAL(8,2)", "1.25", "DOUBLE", "1e30"}} {
			t.Run(query+r.to, func(t *testing.T) { r.run(t, query).expectValues(want...) })
		}
	}
}

func TestASumOfExpiringRowsIgnoresAConvertedColumn(t *testing.T) {
	query := "SET 'table.exec.state.ttl' = '7 d'; SET 'weir.order' = 'time';" + lastNoted("0, SUM(v)")
	for _, r := range []retyping{{"STRING", `"x"`, "DECIMAL(8,2)", "5"}, {"INT", "1", "DOUBLE", "1.5"}} {
		t.Run(r.to, func(t *testing.T) { r.run(t, query).expectValues(46) })
	}
}

const readsNote = "k, v + COALESCE(CAST(note AS INT), 100)"

func TestReadingARetypedColumnNeedsAcceptNulls(t *testing.T) {
	for _, r := range []retyping{
		{"STRING", `"x"`, "INT", "5"}, {"STRING", `"x"`, "DECIMAL(8,2)", "5"}, {"ARRAY<INT>", "[1]", "INT", "5"},
	} {
		t.Run(r.from+r.to, func(t *testing.T) {
			later := notedScript(lastNoted(readsNote), r.to)
			if _, err := r.run(t, lastNoted("k, v")).edit(later); err == nil {
				t.Fatal("the job reads the lost values without a flag")
			}

			job := r.run(t, lastNoted("k, v"))
			o := job.options(later)
			o.AcceptNulls = true
			must(t, job.Restart(o))
			job.sendNoted(r.after, 22)
			job.expectValues(26, 27, 113)
		})
	}
}

func TestAnUnreadColumnKeepsTheValuesThatFit(t *testing.T) {
	r := retyping{"STRING", `"30"`, "DECIMAL(8,2)", "5"}
	job := r.run(t, lastNoted("k, v"))
	o := job.options(notedScript(lastNoted(readsNote), r.to))
	o.AcceptNulls = true
	must(t, job.Restart(o))
	job.expectValues(26, 42, 43)
}

func TestALastRowThatIsNeverShownAgainMayGetAnyType(t *testing.T) {
	untimed := strings.NewReplacer(notedWatermark, "", "= '0'", "= '7 d'")
	script := func(noteType string) string { return untimed.Replace(notedScript(lastNoted(readsNote), noteType)) }
	for columns, want := range map[string][]int{
		readsNote:          {13, 14, 26},
		readsNote + " + 1": {13, 14, 27},
	} {
		t.Run(columns, func(t *testing.T) {
			job := newBank(t, 1)
			job.start(script("DOUBLE"))
			job.sendNoted("1.5", 11, 12, 13)
			for _, next := range []string{script("INT"), strings.Replace(script("INT"), readsNote, columns, 1)} {
				_, err := job.edit(next)
				must(t, err)
				job.commit()
			}
			job.sendNoted("5", 21)
			job.expectValues(want...)
		})
	}
}

const lastOfBacklog = " FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY p DESC) AS r FROM a) WHERE r = 1"

func TestABacklogBeforeALastRowLosesNoValue(t *testing.T) {
	script := busyScript("", "SELECT k, CAST(m AS BIGINT)"+lastOfBacklog)
	for _, to := range []string{"m BIGINT", "m DECIMAL(8,2)"} {
		job := startBusyBacklog(t, strings.ReplaceAll(script, "m BIGINT", "m STRING"), 1, 0)
		o := job.Options()
		o.Graph = load(t, job.file, strings.ReplaceAll(script, "m BIGINT", to)).Graph
		if job.Restart(o) == nil {
			t.Errorf("%s: the job starts, although a waiting value may not fit", to)
		}
	}
}

func TestAColumnInUseKeepsItsValues(t *testing.T) {
	query := lastNoted("0, COUNT(note)")
	job := newBank(t, 1)
	job.start(notedScript(query, "STRING"))
	job.sendNoted(`"x"`, 11)

	o := job.options(notedScript(query, "INT"))
	o.AcceptNulls = true
	if job.Restart(o) == nil {
		t.Error("the job has given up values that it counts")
	}
}

// No stored note fits its new type. The first edit needs no consent, because it shows no stored row.
func TestANewSumOfLastRowsNeedsConsentForEarlierNulls(t *testing.T) {
	untimed := strings.NewReplacer(notedWatermark, "", "= '0'", "= '7 d'")
	script := func(noteType, columns string) string {
		return untimed.Replace(notedScript(lastNoted(columns), noteType))
	}
	job := newBank(t, 1)
	job.start(script("DOUBLE", readsNote))
	job.sendNoted("1.5", 11, 12, 13)
	for range 2 { // an unchanged start must remember the column too
		must(t, job.Restart(job.options(script("INT", readsNote))))
		job.commit()
	}

	summed := job.options(script("INT", "0, SUM(COALESCE(note, 100))"))
	summed.DropState = true // the topic keeps the rows of the former query
	if err := job.Restart(summed); err == nil || !strings.Contains(err.Error(), "an earlier change") {
		t.Fatalf("got %v, want a refusal", err)
	}
	summed.AcceptNulls = true
	must(t, job.Restart(summed))
	job.sendNoted("5", 21)
	job.expectValues(12, 13, 14, 205)
}
