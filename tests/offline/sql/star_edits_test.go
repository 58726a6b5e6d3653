package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// invoiceTables has a fact with the usual types of a database, and drops its bad rows.
const invoiceTables = `SET 'pipeline.name' = 'j';
CREATE TABLE f (id INT PRIMARY KEY NOT ENFORCED, x STRING, y INT, kind STRING, n INT, amount DECIMAL(12,2), due DATE,
  ts TIMESTAMP(3)) WITH (` + cdcOptions + `, 'topic' = 'f', 'weir.on_error' = 'drop');
CREATE TABLE d (id INT PRIMARY KEY NOT ENFORCED, n INT) WITH (` + cdcOptions + `, 'topic' = 'd');
CREATE TABLE o (id INT PRIMARY KEY NOT ENFORCED, v STRING) ` + upserts + `'o');
CREATE TABLE p (id INT PRIMARY KEY NOT ENFORCED, n INT) ` + upserts + `'p');
`

// capture commits a change event for the row 1 of a table.
func capture(t *testing.T, job *offline.Job, topic, members string) {
	t.Helper()
	value := fmt.Appendf(nil, `{"op":"u","before":{"id":1},"after":{"id":1,%s}}`, members)
	_, err := job.Append(topic, record.Record{Key: []byte(`{"id":1}`), Value: value})
	must(t, err)
	must(t, job.Commit(t.Context()))
}

func TestAWideTableOfChangeEventsIsAStar(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", invoiceTables+`INSERT INTO o
		SELECT f.id, CONCAT(CAST(f.amount * a.n / b.n AS STRING), CAST(due AS STRING), CAST(ts AS STRING))
		FROM f JOIN d a ON a.id = f.y LEFT JOIN d b ON b.id = f.n WHERE kind <> 'void'`))
	must(t, err)
	if joinsOfStars(job) != 2 {
		t.Errorf("the job has %q", job.Shortcuts())
	}
}

// After the edit, the old row of the next change no longer fails, although no join has ever got it.
func TestADroppedFactReturnsAfterAnEdit(t *testing.T) {
	const joins = " LEFT JOIN d a ON a.id = v.k LEFT JOIN d b ON b.id = v.y"
	const query = "INSERT INTO o SELECT v.id, CONCAT(v.kind, CAST(b.n AS STRING)) FROM v" + joins
	const guarded = "CREATE VIEW v AS SELECT id, CAST(x AS INT) AS k, y, kind FROM f;" + query
	const shared = "CREATE VIEW v AS SELECT id, y AS k, y, kind, n FROM f; INSERT INTO p SELECT id, n FROM v;" + query
	const bad, kept = `"n":"none","y":1,"kind":"old"`, `"n":"none","y":1,"kind":"new"`
	for name, c := range map[string]struct {
		script, bad, good string
		edit              []string
	}{
		"a guard": {
			guarded, `"x":"none","y":1,"kind":"old"`, `"x":"1","y":1,"kind":"new"`,
			[]string{"b.id = v.y", "b.id = v.y WHERE v.kind = 'new'"},
		},
		"the bad column is removed": {shared, bad, kept, []string{"kind, n FROM", "kind FROM", "id, n FROM", "id, y FROM"}},
		"the bad column becomes text": {
			shared, bad, kept, []string{"n INT, amount", "n STRING, amount", "id, n FROM", "id, CHAR_LENGTH(n) FROM"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			job, err := offline.Start(load(t, "job.sql", invoiceTables+c.script))
			must(t, err)
			capture(t, job, "d", `"n":7`)
			capture(t, job, "f", c.bad)
			t.Log(job.Shortcuts(), compactedTopic(job, "o"))

			after := strings.NewReplacer(c.edit...).Replace(invoiceTables + c.script)
			must(t, job.Restart(load(t, "job.sql", after)))
			must(t, job.Commit(t.Context()))
			t.Log(job.Shortcuts(), job.Plan().Backfill)
			capture(t, job, "f", c.good)
			want := map[string]string{`{"id":1}`: `{"id":1,"v":"new7"}`}
			if got := compactedTopic(job, "o"); !maps.Equal(got, want) {
				t.Errorf("the sink has %v, want %v", got, want)
			}
		})
	}
}

// computesFirstJoin reports whether an edit recomputes the first join of a star, if its checkpoint
// has in-flight records for one step.
func computesFirstJoin(t *testing.T, before, after, step string) bool {
	t.Helper()
	job := newBank(t, 0)
	job.startUncut(before)
	if !hasStar(job.Job) {
		t.Fatal("the job has no star")
	}
	stored, err := topology.ParseBlueprint([]byte(job.Plan().Blueprint().Text()))
	must(t, err)

	for _, st := range job.Plan().Steps {
		if st.Name == step {
			stored.NoteInFlight(record.InFlight{Channels: []record.Channel{{Into: []string{"operator " + step + st.Takes}}}})
		}
	}
	if !stored.InFlight {
		t.Fatal("the job has no step ", step)
	}

	transitions := topology.Compare(stored, job.options(after).Graph.Blueprint(), func(string) bool { return false })
	return topology.BackfillOf(transitions).Computes("owned-join-o")
}

func TestWhichRecordsInFlightRecomputeAStar(t *testing.T) {
	reader := wideScript("a.owner; ", "a.owner; "+ownedReader)

	const refunds = "CREATE TABLE refunds (payer INT, amount INT) " +
		"WITH ('connector' = 'kafka', 'topic' = 'refunds', 'format' = 'json');"
	const second = " UNION ALL SELECT payer, amount FROM refunds"
	const third = " UNION ALL SELECT amount, payer FROM payments"
	twoSources := wideScript("CREATE VIEW", refunds+"CREATE VIEW", "owners t", "(SELECT payer AS id, MAX(amount) AS tier "+
		"FROM (SELECT payer, amount FROM payments"+third+second+") GROUP BY payer) t")
	oneSource := strings.Replace(twoSources, second, "", 1)

	// No backfill can give a temporal join the earlier versions of its table under another key.
	const priced = "CREATE TABLE paid (v BIGINT) WITH ('connector' = 'kafka', 'topic' = 'paid', 'format' = 'json');" +
		"CREATE TABLE rates (id INT PRIMARY KEY NOT ENFORCED, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) " +
		upserts + "'rates'); INSERT INTO paid SELECT n FROM payments p JOIN rates FOR SYSTEM_TIME AS OF p.ts r ON r.id = "
	withRates := func(script, key string) string {
		return strings.Replace(script, "CREATE VIEW", priced+key+"; CREATE VIEW", 1)
	}

	for name, c := range map[string]struct {
		before, after, step string
		computes            bool
	}{
		"no edit":                    {wideScript(), wideScript(), "res-join-t", false},
		"another formula":            {wideScript(), wideScript("10 *", "20 *"), "res-join-b.rows", false},
		"questions for a chain":      {wideScript(), reader, "res-join-t", true},
		"answers for a chain":        {wideScript(), reader, "res-join-b.rows", true},
		"records of another step":    {wideScript(), reader, "accounts.rows", false},
		"a removed source":           {twoSources, oneSource, "res-join-t", true},
		"a removed source elsewhere": {twoSources, oneSource, "accounts.rows", false},
		"an obstacle elsewhere":      {withRates(wideScript(), "payer"), withRates(reader, "amount"), "res-join-t", true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := computesFirstJoin(t, c.before, c.after, c.step); got != c.computes {
				t.Errorf("the first join is computed: %t", got)
			}
		})
	}
}
