package sql

import (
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
	"github.com/weirstream/weir/topology"
)

const acceptsArrival, asksForKeyOrder = "SET 'weir.order' = 'arrival';", "SET 'weir.order' = 'key';"

// parcelScript has a view of the scans of parcels, with the given lookups, and a statement that reads it.
func parcelScript(lookups, statement string) string {
	return strings.NewReplacer(
		"STREAM", "'connector' = 'kafka', 'format' = 'json', 'key.format' = 'json', 'key.fields' = 'id'",
		"UPSERT", "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'",
		"DEPOTS", "depots FOR SYSTEM_TIME AS OF PROCTIME()",
	).Replace(`SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE scans (id INT, step INT, depot INT, code STRING) WITH (STREAM, 'topic' = 'a');
CREATE TABLE depots (id INT PRIMARY KEY, hub INT) WITH (UPSERT, 'topic' = 'depots');
CREATE TABLE appended (id INT, step INT, hub INT) WITH (STREAM, 'topic' = 'appended');
CREATE TABLE counted (id INT PRIMARY KEY, step INT, hub INT) WITH (UPSERT, 'topic' = 'counted');
CREATE VIEW rich AS SELECT s.id, step, d.hub FROM scans s ` + lookups + ";\nINSERT INTO " + statement)
}

var parcelLookups = []string{
	"LEFT JOIN DEPOTS d ON d.id = depot",
	"JOIN DEPOTS d ON d.id = CAST(code AS INT) AND d.hub / 2 < 9",
	"JOIN DEPOTS e ON e.id = depot LEFT JOIN DEPOTS d ON d.id = e.hub + 1 AND step <> 2",
	"JOIN DEPOTS e ON e.id = s.id CROSS JOIN UNNEST(ARRAY[depot]) u (x) JOIN DEPOTS d ON d.id = x",
}

const rankedScans = "counted SELECT id, step, hub FROM (SELECT *, " +
	"ROW_NUMBER() OVER (PARTITION BY id ORDER BY PROCTIME() %s) n FROM rich) WHERE n = 1"

var parcelStatements = []string{
	"appended SELECT * FROM rich",
	"counted SELECT * FROM rich",
	"counted SELECT id, FIRST_VALUE(step), LAST_VALUE(hub) FROM rich GROUP BY id",
	fmt.Sprintf(rankedScans, "ASC"),
	fmt.Sprintf(rankedScans, "DESC"),
}

func startParcels(t *testing.T, script string, subtasks int) ruleJob {
	j := startRuleJob(t, script, offline.Options{Subtasks: subtasks, Random: rand.New(rand.NewPCG(1, 0))})
	for id := range 20 {
		_, err := j.Append("depots", record.Record{
			Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"hub":%d}`, id, id*3%20),
		})
		must(t, err)
	}
	j.commit(nil)
	return j
}

// parcelScans returns some steps of each parcel. A few have an unknown depot.
func parcelScans(steps ...int) (records []record.Record) {
	for _, step := range steps {
		for id := range 20 {
			records = append(records, record.Record{
				Partition: int32(id % 2), Key: fmt.Appendf(nil, `{"id":%d}`, id),
				Value: fmt.Appendf(nil, `{"id":%d,"step":%d,"depot":%d,"code":"%[3]d"}`, id, step, (id+7*step)%22),
			})
		}
	}
	return records
}

// parcelResults returns the last row or the appended rows of each key.
func parcelResults(j ruleJob) map[string]string {
	must(j.t, j.CommitAll(j.t.Context()))
	results := map[string]string{}
	maps.Copy(results, compactedTopic(j.Job, "counted"))
	for _, r := range j.Output("appended") {
		results[string(r.Key)] += string(r.Value)
	}
	return results
}

// wantScansInOrder compares j with a job that gets the steps one by one.
func wantScansInOrder(j ruleJob, script string, steps int) {
	j.t.Helper()
	slow := startParcels(j.t, acceptsArrival+script, 1)
	for step := range steps {
		slow.commit(parcelScans(step))
	}
	if got, want := parcelResults(j), parcelResults(slow); !reflect.DeepEqual(got, want) || len(want) == 0 {
		j.t.Errorf("got  %.500s\nwant %.500s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func keepsKeyOrder(j ruleJob) bool { return j.Plan().Features()[topology.FeatureKeyOrder] != nil }

func forParcelScripts(t *testing.T, test func(t *testing.T, script string)) {
	for i, lookups := range parcelLookups {
		for k, statement := range parcelStatements {
			t.Run(fmt.Sprint(i, "-", k), func(t *testing.T) { test(t, parcelScript(lookups, statement)) })
		}
	}
}

func TestALookupKeepsTheOrderOfADeclaredKey(t *testing.T) {
	forParcelScripts(t, func(t *testing.T, script string) {
		j := startParcels(t, script, 3)
		j.commit(parcelScans(0, 1, 2))
		j.send(parcelScans(3, 4, 5))
		j.crash()
		wantScansInOrder(j, script, 6)

		graph := j.Options().Graph
		ofWorker := topology.GraphWith(graph, j.Plan().Features())
		if ofWorker.Blueprint().Text() != topology.GraphFor(graph, nil).Blueprint().Text() {
			t.Error("a worker has another graph than its coordinator")
		}
	})
}

func TestARunningLookupChangesItsFormOnRequest(t *testing.T) {
	testrun.Slow(t)
	forParcelScripts(t, func(t *testing.T, script string) {
		j := startParcels(t, acceptsArrival+script, 3)
		j.commit(parcelScans(0))
		// Positions decide all other results.
		needsOrder := strings.Contains(script, "INTO appended") || strings.Contains(script, "PROCTIME() ASC")
		for _, edit := range []struct {
			setting        string
			ordered, warns bool
			steps          []int
		}{
			{"", false, needsOrder, []int{1}},
			{asksForKeyOrder, true, false, []int{2, 3, 4}},
			{"", true, false, []int{5, 6, 7}},
			{acceptsArrival, false, false, []int{8}},
		} {
			graph := load(t, "job.sql", edit.setting+script).Graph
			must(t, j.edit(graph))
			warnings := topology.KeyOrderNotes(topology.GraphWith(graph, j.Plan().Features()))
			if keepsKeyOrder(j) != edit.ordered || (warnings != nil) != edit.warns {
				t.Fatalf("%+v: the features are %v, with the warnings %v", edit, j.Plan().Features(), warnings)
			}
			j.commit(parcelScans(edit.steps...))
		}
		wantScansInOrder(j, script, 9)
	})
}

func TestALookupIsCopiedOnlyWhereThatKeepsAnOrder(t *testing.T) {
	firstRows := parcelScript(parcelLookups[0], parcelStatements[3])
	for script, warning := range map[string]string{
		parcelScript("JOIN DEPOTS d ON d.id = s.id", parcelStatements[1]):                              "",
		parcelScript(parcelLookups[0], "counted SELECT id, MAX(step), MIN(hub) FROM rich GROUP BY id"): "",

		strings.Replace(firstRows, ", 'key.format' = 'json', 'key.fields' = 'id'", "", 1): "the lookup in d reorders",
		rulesOff + firstRows: "this lookup can reorder",
	} {
		c, err := config.ParseWith("job.sql", []byte(script), nil)
		must(t, err)
		got := fmt.Sprint(c.Warnings)
		if topology.GraphFor(c.Graph, nil) != c.Graph || !strings.Contains(got, warning) || warning == "" && got != "[]" {
			t.Errorf("%s\nhas a second form, or the warnings %s", script, got)
		}
	}
}

func TestALookupKeepsTheOrderBehindOver(t *testing.T) {
	script := strings.Replace(parcelScript(parcelLookups[0], parcelStatements[0]), "FROM scans s",
		"FROM (SELECT id, depot, LAG(step) OVER (PARTITION BY id ORDER BY PROCTIME()) AS step FROM scans) s", 1)
	j := startParcels(t, script, 3)
	j.commit(parcelScans(0, 1, 2, 3))
	wantScansInOrder(j, script, 4)
}

// aroundLookup returns two scripts, with a subquery before and behind the lookup. INPUT is its input.
func aroundLookup(subquery, statement string) []string {
	script := parcelScript(parcelLookups[0], statement)
	var scripts []string
	for _, input := range []string{"scans", "rich"} {
		from := "FROM (" + strings.ReplaceAll(subquery, "INPUT", input) + ")"
		scripts = append(scripts, strings.Replace(script, "FROM "+input, from, 1))
	}
	return scripts
}

func wantWarning(t *testing.T, script, want string) {
	t.Helper()
	c, err := config.ParseWith("job.sql", []byte(script), nil)
	must(t, err)
	if got := fmt.Sprint(c.Warnings); !strings.Contains(got, want) {
		t.Errorf("%s\nhas the warnings %s, want %q", script, got, want)
	}
}

func TestALookupKeepsTheOrderOfEachBranchOfAUnion(t *testing.T) {
	const halves = "SELECT * FROM INPUT WHERE id < 9 UNION ALL SELECT * FROM INPUT WHERE id >= 9"
	for _, statement := range parcelStatements {
		for _, script := range aroundLookup(halves, statement) {
			j := startParcels(t, script, 3)
			j.commit(parcelScans(0, 1, 2, 3))
			wantScansInOrder(j, script, 4)
		}
	}
	for _, script := range aroundLookup(halves, parcelStatements[3]) {
		undeclared := strings.Replace(script, ", 'key.format' = 'json', 'key.fields' = 'id'", "", 1)
		wantWarning(t, undeclared, "the lookup in d reorders")
	}
}

func TestADeduplicationByAnotherKeyWarnsBesideALookup(t *testing.T) {
	const firstRows = "SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id, step ORDER BY PROCTIME()) n " +
		"FROM INPUT) WHERE n = 1"
	const warning = "the lookup in d cannot keep the order of the key of scans"
	for sink, want := range map[string]string{"appended": warning, "counted": "[]"} { // an upsert compares positions
		for _, script := range aroundLookup(firstRows, sink+" SELECT id, step, hub FROM rich") {
			wantWarning(t, script, want)
			wantWarning(t, acceptsArrival+script, "[]")
		}
	}
}

func TestAStreamThatIsLookedUpWarnsThatItDoesNotWait(t *testing.T) {
	const hubs = "counted SELECT a.id, a.hub, b.hub FROM %s a JOIN DEPOTS b ON b.id = a.hub"
	wantWarning(t, parcelScript(parcelLookups[0], fmt.Sprintf(hubs, "depots")), "depots does not wait for tables")

	twice := strings.Replace(parcelScript(parcelLookups[0], fmt.Sprintf(hubs, "again")),
		"CREATE VIEW", "CREATE TABLE again LIKE depots; CREATE VIEW", 1)
	wantWarning(t, twice, "[]")
}

func TestAskingForTheOrderIsNoChangeOfTheResults(t *testing.T) {
	warns := func(t *testing.T, script, edited string) bool {
		stored := []byte(load(t, "job.sql", script).Graph.Blueprint().Text())
		before, err := topology.ParseBlueprint(stored)
		must(t, err)
		now := topology.GraphFor(load(t, "job.sql", asksForKeyOrder+edited).Graph, stored).Blueprint()
		var changes []topology.Change
		for _, transition := range topology.Compare(before, now, func(string) bool { return false }) {
			changes = append(changes, transition.Changes...)
		}
		return slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Warning })
	}
	forParcelScripts(t, func(t *testing.T, script string) {
		if warns(t, script, script) {
			t.Error("the edit has a warning")
		}
	})

	grouped := parcelScript(parcelLookups[0], parcelStatements[2])
	if !warns(t, grouped, strings.Replace(grouped, "GROUP BY", "WHERE step > 1 GROUP BY", 1)) {
		t.Error("a new filter has no warning")
	}
}

func TestALookupThatPositionsMakeHarmlessHasNoWarning(t *testing.T) {
	for i, statement := range parcelStatements {
		script := parcelScript(parcelLookups[0], statement)
		running := topology.KeyOrderNotes(load(t, "job.sql", script).Graph)
		c, err := config.ParseWith("job.sql", []byte(rulesOff+script), nil)
		must(t, err)

		want := i == 0 || i == 3 // the appends and the first rows
		if running != nil != want || strings.Contains(fmt.Sprint(c.Warnings), "this lookup can reorder") != want {
			t.Errorf("%s has the notes %v, and without rules the warnings %v", statement, running, c.Warnings)
		}
	}
}
