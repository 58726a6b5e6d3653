package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
)

// accounts takes the job, a broker, a directory, the operators, the keys of the sink and an address.
const accounts = `version: 1
job: %[1]s
kafka: {brokers: ["%[2]s"]}
http: {listen: "%[6]s"}
checkpoint: {store: "file://%[3]s/checkpoints", interval: 100ms}
state: {dir: "%[3]s/state"}
sources:
  accounts: {topic: @input, format: json, table: true}
operators: {%[4]s}
sinks:
  totals: {from: out, topic: %[1]s-totals, %[5]s}
`

// edition is a version of the pipeline accounts.
type edition struct{ operators, sink, more string }

func above(n int) edition {
	return edition{operators: fmt.Sprintf("out: {from: accounts, filter: n > %d}", n)}
}

// rekeyed gives the rows keys that the former ones cannot be translated to.
func (e edition) rekeyed() edition {
	e.sink = `key: '"x" + key'`
	return e
}

func (r *repairRig) editionOf(job string, e edition) string {
	listen := "off"
	if job == r.job {
		listen = r.listen
	}
	text := fmt.Sprintf(accounts, job, r.kafka.Brokers()[0], r.dir, e.operators, e.sink, listen) + e.more
	r.scripts++
	file := filepath.Join(r.dir, fmt.Sprintf("%d.yaml", r.scripts))
	if err := os.WriteFile(file, []byte(strings.Replace(text, "@input", r.job+"-in", 1)), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return file
}

func (r *repairRig) changeAccounts(count int) {
	var list []kafkatest.Record
	for range count {
		list = append(list, kafkatest.Record{
			Partition: kafkatest.ByKey, Key: fmt.Append(nil, r.random.IntN(2000)),
			Value: fmt.Appendf(nil, `{"n":%d,"g":%d}`, r.random.IntN(100), r.random.IntN(300)),
		})
	}
	r.produced += count
	r.kafka.Produce(r.job+"-in", list...)
}

// settle is catchUp, and returns the results.
func (r *repairRig) settle(e edition) results {
	r.t.Helper()
	r.catchUp(e)
	return r.resultsOf(r.job)
}

// catchUp kills the job, and runs an edition until it has no work left.
func (r *repairRig) catchUp(e edition) {
	r.t.Helper()
	file := r.editionOf(r.job, e)
	r.crash()
	began := time.Now()
	r.run(file)
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool {
		read := m.Positions[0].Offset + m.Positions[1].Offset
		plan, err := topology.ParseBlueprint([]byte(m.Plan))
		return m.Created.After(began) && err == nil && plan.Backfill == nil && read == int64(r.produced)
	})
}

func (r *repairRig) freshRows(e edition) map[string]string {
	r.t.Helper()
	fresh := fmt.Sprint(r.job, "-fresh", r.scripts)
	r.createOutputs(fresh)
	r.says("v1", []string{"run", r.editionOf(fresh, e), "--until=end"}, exitFine)
	return r.resultsOf(fresh).totals
}

func (r *repairRig) wantRows(want map[string]string) {
	r.t.Helper()
	if got := r.resultsOf(r.job).totals; len(want) == 0 || !maps.Equal(got, want) {
		r.t.Fatalf("the %d rows of the topic differ from the %d wanted ones", len(got), len(want))
	}
}

func newAccounts(t *testing.T) *repairRig {
	r := newFakeRepairRig(t, 0)
	r.changeAccounts(3000)
	return r
}

// rebuild replaces the job with an edition, and kills it in each phase.
func (r *repairRig) rebuild(e edition) {
	r.t.Helper()
	file := r.editionOf(r.job, e)
	finish := r.roll("rebuild", file, "--yes", "--accept=timing")
	r.runWithKills(file)
	finish()
}

func TestARebuildDeletesTheKeysThatAnEditLeaves(t *testing.T) {
	t.Parallel()
	r := newAccounts(t)
	r.settle(above(10))
	e := above(10).rekeyed()
	file := r.editionOf(r.job, e)
	r.says("v1", []string{"plan", file, "--against=checkpoint"}, exitDecide, "former keys", "weir rebuild")

	r.consents = []string{offered(t, "--drop-state=", "plan", file, "--against=checkpoint")}
	before := r.settle(e)
	r.says("v1", []string{"rebuild", file, "--yes"}, exitFine)
	r.wantRows(r.freshRows(e))
	r.wantOnlyDifferences(before)
}

// The tombstones come from the stored keys of the former table alone.
func TestARecomputationNeedsNoReadOnItsOutputs(t *testing.T) {
	t.Parallel()
	r := newAccounts(t)
	r.settle(above(10))
	e := edition{operators: "out: {from: accounts, key: g, aggregate: {n: sum(n)}}"}
	allow := denyFetches(r.fake, r.job+"-totals")
	r.run(r.editionOf(r.job, e))
	r.catchUp(e)
	allow()
	r.wantRows(r.freshRows(e))
}

func TestANewSchemaIDAloneRewritesNoRow(t *testing.T) {
	t.Parallel()
	registry, err := embedded.StartRegistry()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(registry.Close)
	r := newAccounts(t)
	inAvro := func(e edition, typeOfN string) edition {
		file := filepath.Join(t.TempDir(), "row.avsc")
		text := `{"type":"record","name":"Row","fields":[{"name":"n","type":` + typeOfN + `},{"name":"g","type":"long"}]}`
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		e.sink, e.more = "format: avro, schema: {file: "+file+"}", "schema_registry: {url: '"+registry.URL()+"'}\n"
		return e
	}

	before := r.settle(inAvro(above(10), `"long"`))
	r.rebuild(inAvro(above(20), `["null","long"]`))
	want := r.freshRows(above(20))
	for key := range want {
		want[key] = before.totals[key]
	}
	r.wantRows(want)
	r.wantOnlyDifferences(before)
}
