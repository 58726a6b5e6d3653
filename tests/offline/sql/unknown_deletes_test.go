package sql

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// adoptedSinks has the options of a table whose rows another program may have loaded.
var adoptedSinks = map[string]string{
	"topic":    "'topic' = 'shop-copied', " + cdcResults,
	"net":      "'topic' = 'shop-copied', 'weir.emit' = 'on_checkpoint', " + cdcResults,
	"postgres": "'connector' = 'jdbc', 'url' = 'jdbc:postgresql://db.invalid/d', 'table-name' = 't'",
	"mysql":    "'connector' = 'jdbc', 'url' = 'jdbc:mysql://db.invalid/d', 'table-name' = 't'",
}

// wholeUpdate proves that the database logs whole rows.
const wholeUpdate = `0@1 {"id":9} u {"id":9,"shop":"c","n":8} {"id":9,"shop":"c","n":9}`

// adopting returns a job that writes a query over the table items to the topic shop-copied.
func adopting(t *testing.T, source, sink, query string) offline.Options {
	return load(t, "job.sql", cdcSettings+fmt.Sprintf(`
		CREATE TABLE items (id INT PRIMARY KEY, shop STRING, n INT) WITH ('topic' = 'items', %s);
		CREATE TABLE copied (id INT PRIMARY KEY, n BIGINT) WITH (%s);
		CREATE TABLE sizes (id INT PRIMARY KEY, n BIGINT) WITH ('topic' = 'sizes', %s);
		INSERT INTO copied %s;`, source, sink, cdcResults, query))
}

func startAdopting(t *testing.T, source, sink, query string) *offline.Job {
	job, err := offline.Start(adopting(t, source, sink, query))
	must(t, err)
	return job
}

func wantDeletes(t *testing.T, job *offline.Job, topic string, passed, counted int) {
	t.Helper()
	var tombstones, unknown int
	for _, r := range job.Output(topic) {
		if r.Value == nil {
			tombstones++
		}
	}
	for _, r := range job.Stats(0).Notices.Read() {
		if r.Cause == notice.DeleteUnknown {
			unknown += int(r.Count)
		}
	}
	if tombstones != passed || unknown != counted {
		t.Errorf("%s has %d tombstones and %d are counted, want %d and %d", topic, tombstones, unknown, passed, counted)
	}
}

func TestTheDeleteOfAnUnknownKeyReachesOnlyACopy(t *testing.T) {
	const all, whole = "SELECT id, n FROM items", `{"id":1,"shop":"a","n":5}`
	for name, c := range map[string]struct {
		query, before string
		passes        bool
	}{
		"copy":                {all, whole, true},
		"copy, only the key":  {all, `{"id":1}`, true},
		"failing formula":     {"SELECT id, 1 / (n - 5) FROM items", whole, true},
		"own row":             {all + " WHERE shop = 'a'", whole, true},
		"row of another job":  {all + " WHERE shop = 'b'", whole, false},
		"view":                {"SELECT id, n FROM (SELECT id, n * 2 AS n FROM items) WHERE n = 10", whole, true},
		"failing filter":      {all + " WHERE 1 / (n - 5) = 0", whole, false},
		"null in a whole row": {all + " WHERE shop IS NULL", `{"id":1,"shop":null,"n":5}`, true},
		"filter on the key":   {all + " WHERE id < 5", `{"id":1}`, true},
		"missing column":      {all + " WHERE shop IS NULL", `{"id":1,"n":5}`, false},
		"nulls beside a key":  {all + " WHERE shop IS NULL", `{"id":1,"shop":null,"n":null}`, false},
		"zeros beside a key":  {all + " WHERE n < 100", `{"id":1,"shop":"","n":0}`, false},
		"large value":         {all + " WHERE shop <> 'b'", `{"id":1,"shop":"__debezium_unavailable_value","n":5}`, false},
		"no old row":          {all + " WHERE shop IS NULL", "null", false},
		"another key":         {"SELECT n, id FROM items", whole, false},
		"aggregate":           {"SELECT id, COUNT(*) FROM items GROUP BY id", whole, false},
	} {
		for kind, sink := range adoptedSinks {
			t.Run(name+"/"+kind, func(t *testing.T) {
				job := startAdopting(t, cdcOptions, sink, c.query)
				event := `0@1 {"id":1} d ` + c.before + " null"
				must(t, sendChanges(t, job, wholeUpdate, event, `0@1 {"id":1}`, event))
				if c.passes {
					wantDeletes(t, job, "shop-copied", 1, 0)
				} else {
					wantDeletes(t, job, "shop-copied", 0, 1)
				}
			})
		}
	}
}

// The deleted row may be of the shop b, with 'a' as the default of that column.
func TestAFilterTrustsAnOldRowOnlyWithProofThatItIsWhole(t *testing.T) {
	const update, own = `0@1 {"id":9} u `, "SELECT id, n FROM items WHERE shop = 'a'"
	for name, c := range map[string]struct {
		earlier   []string
		connector string
		passed    int
	}{
		"no proof":          {connector: "postgresql"},
		"MySQL":             {connector: "mysql", passed: 1},
		"whole update":      {earlier: []string{wholeUpdate}, passed: 1},
		"other partition":   {earlier: []string{"1" + wholeUpdate[1:]}},
		"setting changed":   {earlier: []string{wholeUpdate, update + `null {"id":9,"shop":"c","n":10}`}},
		"only the key":      {earlier: []string{update + `{"id":9} {"id":9,"shop":"c","n":9}`}},
		"default and blank": {earlier: []string{update + `{"id":9,"shop":"a","n":0} {"id":9,"shop":"a","n":9}`}},
		"only defaults":     {earlier: []string{update + `{"id":9,"shop":"a","n":1} {"id":9,"shop":"c","n":9}`}},
		"another key":       {earlier: []string{update + `{"id":9,"shop":"c","n":1} {"id":8,"shop":"c","n":1}`}},
	} {
		t.Run(name, func(t *testing.T) {
			o := adopting(t, cdcOptions, adoptedSinks["postgres"], own)
			o.Partitions = topology.Partitions{"items": 2}
			job, err := offline.Start(o)
			must(t, err)
			must(t, sendChanges(t, job, `0@1 {"id":9} c null {"id":9,"shop":"c","n":8}`))
			must(t, sendChanges(t, job, c.earlier...))

			event := `{"op":"d","before":{"id":1,"shop":"a","n":0},"source":{"connector":%q}}`
			_, err = job.Append("items", record.Record{Key: []byte(`{"id":1}`), Value: fmt.Appendf(nil, event, c.connector)})
			must(t, err)
			must(t, job.Commit(t.Context()))
			wantDeletes(t, job, "shop-copied", c.passed, 1-c.passed)
		})
	}
}

func TestAStreamIntoADatabaseSkipsTombstones(t *testing.T) {
	for _, kind := range []string{"postgres", "mysql"} {
		for _, where := range []string{"", " WHERE n > 0"} {
			job, err := offline.Start(load(t, "job.sql", cdcSettings+fmt.Sprintf(`
				CREATE TABLE items (id INT, n INT) WITH ('connector' = 'kafka', 'topic' = 'items', 'format' = 'json');
				CREATE TABLE copied (id INT PRIMARY KEY, n INT) WITH (%s);
				INSERT INTO copied SELECT id, n FROM items%s;`, adoptedSinks[kind], where)))
			must(t, err)
			for _, value := range [][]byte{[]byte(`{"id":1,"n":5}`), nil} {
				_, err := job.Append("items", record.Record{Key: []byte("1"), Value: value})
				must(t, err)
			}
			must(t, job.Commit(t.Context()))

			if got := job.Output("shop-copied"); len(got) != 1 || got[0].Value == nil {
				t.Errorf("%s%s: got %v, want the row", kind, where, got)
			}
			if got := topology.KeylessPaths(job.Options().Graph); got != nil {
				t.Errorf("%s%s: an upgrade expects errors at %v", kind, where, got)
			}
		}
	}
}

// With a PRIMARY KEY, the Kafka key 2 could also be the value of another column.
func TestABareKafkaKeyDeletesItsRowIfItIdentifiesTheRows(t *testing.T) {
	job, err := offline.Start(cdcCopy(t, idAndNumber, byKafkaKey))
	must(t, err)
	must(t, sendChanges(t, job, `0@1 1 c null {"id":1,"n":5}`, `0@1 2 c null {"id":2,"n":4}`, `0@2 2`))
	wantCompacted(t, job, "copied", map[string]string{`{"id":1}`: `{"n":5}`})
}

func TestTheTombstoneOfAnUnknownKeyPassesNoFilter(t *testing.T) {
	for _, source := range []string{cdcUpserts, cdcOptions} {
		for where, passed := range map[string]int{"": 1, " WHERE shop IS NULL": 0} {
			job := startAdopting(t, source, adoptedSinks["postgres"], "SELECT id, n FROM items"+where)
			must(t, sendChanges(t, job, `0@1 {"id":1}`))
			wantDeletes(t, job, "shop-copied", passed, 1-passed)
		}
	}
}

func TestAKnownRowIsDeletedOnce(t *testing.T) {
	const row = `{"id":1,"shop":"a","n":5}`
	job := startAdopting(t, cdcOptions, adoptedSinks["topic"], "SELECT id, n FROM items WHERE n > 0")
	must(t, sendChanges(t, job, `0@1 {"id":1} c null `+row, `0@2 {"id":1} d `+row+" null"))
	must(t, job.Restart(job.Options()))
	must(t, sendChanges(t, job, `0@2 {"id":1}`))
	job.SetClock(job.Now().Add(time.Hour))
	must(t, job.Commit(t.Context()))
	must(t, sendChanges(t, job, `0@3 {"id":1} d `+row+" null"))
	wantDeletes(t, job, "shop-copied", 1, 0)
}

func TestANewKeyDeletesTheUnknownOldOne(t *testing.T) {
	job := startAdopting(t, cdcOptions, adoptedSinks["topic"], "SELECT id, n FROM items WHERE shop = 'a'")
	must(t, sendChanges(t, job, wholeUpdate, `0@1 - u {"id":1,"shop":"a","n":5} {"id":2,"shop":"a","n":5}`))
	wantDeletes(t, job, "shop-copied", 1, 0)
	wantCompacted(t, job, "shop-copied", map[string]string{`{"id":2}`: `{"n":5}`})
}

func TestOtherReadersOfACopyGetNoUnknownDelete(t *testing.T) {
	for _, other := range []string{
		"SELECT 1, COUNT(*) FROM items", "SELECT a.id, b.n FROM items a JOIN items b ON a.n = b.id",
	} {
		job := startAdopting(t, cdcOptions, adoptedSinks["topic"], "SELECT id, n FROM items; INSERT INTO sizes "+other)
		must(t, sendChanges(t, job, `0@1 {"id":1} d {"id":1,"shop":"a","n":5} null`))
		wantDeletes(t, job, "shop-copied", 1, 1)
		if got := job.Output("sizes"); len(got) > 0 {
			t.Errorf("%s gives %v", other, got)
		}
	}
}

func TestNetChangesDeleteAnAdoptedRowAfterItsUpdate(t *testing.T) {
	sink := adoptedSinks["postgres"] + ", 'weir.emit' = 'on_checkpoint'"
	job := startAdopting(t, cdcUpserts, sink, "SELECT id, n FROM items")
	for _, value := range [][]byte{[]byte(`{"id":1,"n":5}`), nil} {
		_, err := job.Append("items", record.Record{Key: []byte(`{"id":1}`), Value: value})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	wantDeletes(t, job, "shop-copied", 1, 0)
}
