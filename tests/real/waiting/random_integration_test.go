//go:build integration

package waiting

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

const salesScript = `SET 'pipeline.name' = '{{.Sales}}'; SET 'parallelism.default' = '{{.Subtasks}}';
SET 'weir.kafka.brokers' = '{{.Brokers}}'; SET 'weir.http.listen' = '{{.Listen}}';
SET 'weir.state.dir' = '{{.Dir}}/state'; SET 'weir.checkpoint.store' = 'file://{{.Dir}}/store';
CREATE FUNCTION {{.Function}}(x INT) RETURNS INT WITH ('url' = '{{.Service}}');
CREATE TABLE sales (id INT, shop {{.KeyType}}, note STRING)
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '{{.Sales}}');
CREATE TABLE shops (code {{.KeyType}} PRIMARY KEY NOT ENFORCED, town STRING)
  WITH ('connector' = 'jdbc', 'url' = '${SHOPS}', 'table-name' = 'shops');
CREATE TABLE placed (id INT, y INT, town STRING{{if .Notes}}, note STRING{{end}})
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '{{.Placed}}');
CREATE TABLE copies (id INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '{{.Copies}}');
INSERT INTO placed SELECT id, {{if .Calls}}{{.Function}}(id){{else}}2 * id{{end}}, town{{if .Notes}}, note{{end}}
  FROM sales JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() s ON s.code = shop;
INSERT INTO copies SELECT id FROM sales;
`

// The view sleeps once in each query.
const shopsSchema = `CREATE TABLE towns AS SELECT n::text AS code, 'town ' || n AS town FROM generate_series(0, 49) n;
CREATE TABLE delay AS SELECT 0.0 AS seconds;
CREATE VIEW shops AS SELECT * FROM towns WHERE (SELECT pg_sleep(seconds)::text FROM delay) = ''`

// A sale belongs to one of shops, which is its key.
const shops, salesPartitions = 50, 3

// script has the values of salesScript. With the KeyType INT, the lookup never succeeds.
type script struct {
	Sales, Placed, Copies, Brokers, Listen, Dir, Service string

	Subtasks          int
	Function, KeyType string
	Calls, Notes      bool
}

// trial is a process of salesScript with its servers.
type trial struct {
	script
	t        *testing.T
	random   *rand.Rand
	kafka    *kafkatest.Cluster
	db       *postgrestest.Server
	function *function
	binary   string
	process  *instance.Instance
	produced int
}

// TestRandomEditsStopsAndKillsWhileRecordsWait ends a job in each round while its function or its
// database is slow or down. The next round starts an edited job, without any flag.
func TestRandomEditsStopsAndKillsWhileRecordsWait(t *testing.T) {
	r := newTrial(t)
	troubles := []func() (mend func()){r.slowFunction, r.noFunction, r.slowDatabase, r.noDatabase, r.wrongType}

	for round := range int(testrun.Number(t, "ROUNDS", uint64(len(troubles)))) {
		if round%len(troubles) == 0 {
			r.random.Shuffle(len(troubles), func(i, j int) { troubles[i], troubles[j] = troubles[j], troubles[i] })
		}
		r.produce(500 + r.random.IntN(2000))
		r.edit()
		mend := troubles[round%len(troubles)]()
		r.start(round > 0)
		r.end(round%2 == 1)
		mend()
	}

	r.edit()
	r.start(true)
	r.check()
}

func newTrial(t *testing.T) *trial {
	r := &trial{
		t: t, random: rand.New(rand.NewPCG(testrun.Number(t, "SEED", 1), 0)), binary: programs.BuildWeir(t),
		kafka: kafkatest.Start(t), db: postgrestest.Start(t), function: serveFunction(t),
	}
	r.script = script{
		Sales: r.kafka.CreateTopic("sales", salesPartitions), Placed: r.kafka.CreateTopic("placed", 3),
		Copies: r.kafka.CreateTopic("copies", 2), Brokers: strings.Join(r.kafka.Brokers(), ","),
		Listen: ports.Free(t), Dir: t.TempDir(), Service: r.function.url,
	}
	r.db.Query(shopsSchema)
	t.Setenv("SHOPS", r.db.URL())

	r.process = programs.Prepare(t, "weir", nil, r.binary, "run", r.file())
	return r
}

func (r *trial) file() string { return filepath.Join(r.Dir, "sales.sql") }

func (r *trial) slowFunction() (mend func()) {
	r.t.Log("the function is slow")
	r.Calls = true
	r.function.delay.Store(int64(time.Duration(1+r.random.IntN(30)) * time.Millisecond))
	return func() { r.function.delay.Store(0) }
}

func (r *trial) noFunction() (mend func()) {
	r.t.Log("the function goes down")
	r.Calls = true
	r.function.limit.Store(int64(r.produced - 1 - r.random.IntN(2000)))
	return func() { r.function.limit.Store(noLimit) }
}

func (r *trial) slowDatabase() (mend func()) {
	r.t.Log("the database is slow")
	r.db.Query("UPDATE delay SET seconds = 0.2")
	return func() { r.db.Query("UPDATE delay SET seconds = 0") }
}

func (r *trial) noDatabase() (mend func()) {
	r.t.Log("the database is down")
	r.db.Crash()
	return r.db.Recover
}

func (r *trial) wrongType() (mend func()) {
	r.t.Log("the key has the wrong type")
	r.KeyType = "INT"
	return func() {}
}

func (r *trial) produce(n int) {
	var records []kafkatest.Record
	for id := r.produced; id < r.produced+n; id++ {
		records = append(records, kafkatest.Record{
			Partition: int32(id % shops % salesPartitions), Key: fmt.Append(nil, id%shops),
			Value: fmt.Appendf(nil, `{"id":%d,"shop":%d,"note":"gift"}`, id, id%shops),
		})
	}
	r.kafka.Produce(r.Sales, records...)
	r.produced += n
}

func (r *trial) edit() {
	r.Subtasks = 1 + r.random.IntN(3)
	r.Function = []string{"twice", "doubled"}[r.random.IntN(2)]
	r.KeyType = "STRING"
	r.Calls = r.random.IntN(4) > 0
	r.Notes = r.random.IntN(2) == 0
}

// start returns once the job has committed a checkpoint. With plan, weir plan must accept the job first.
func (r *trial) start(plan bool) {
	var text strings.Builder
	must(r.t, template.Must(template.New("").Parse(salesScript)).Execute(&text, r.script))
	must(r.t, os.WriteFile(r.file(), []byte(text.String()), 0o600))
	if plan {
		programs.Output(r.t, exec.Command(r.binary, "plan", r.file(), "--against", "checkpoint"))
	}

	must(r.t, r.process.Start())
	r.await("a checkpoint", r.hasCommitted)
}

func (r *trial) hasCommitted() bool {
	response, err := http.Get("http://" + r.Listen + "/api/v1/job")
	if err != nil {
		return false
	}
	defer response.Body.Close()

	var s jobstatus.Status
	return json.NewDecoder(response.Body).Decode(&s) == nil &&
		s.Checkpoints.Committed != nil && s.Checkpoints.Committed.Time.After(s.Started)
}

func (r *trial) await(what string, holds func() bool) {
	r.kafka.Until(what, func(context.Context) error {
		programs.WantRunning(r.t, r.process)
		if !holds() {
			return errors.New(string(r.process.LastLines()))
		}
		return nil
	})
}

// end stops or kills the job at a random moment.
func (r *trial) end(kill bool) {
	time.Sleep(time.Duration(r.random.IntN(2500)) * time.Millisecond)
	if kill {
		must(r.t, r.process.Kill())
		r.t.Log("killed")
		return
	}

	begin := time.Now()
	must(r.t, r.process.Stop(programs.Patience))
	r.t.Log("stopped in", time.Since(begin).Round(time.Millisecond))
}

func (r *trial) check() {
	r.await("all results", func() bool { return len(r.kafka.ReadCommitted(r.Placed)) >= r.produced })
	must(r.t, r.process.Stop(programs.Patience))
	r.kafka.Settled(r.Placed)
	r.kafka.Settled(r.Copies)

	r.readEachOnce(r.Copies)
	for _, s := range r.readEachOnce(r.Placed) {
		lacksNote := strings.Contains(s.text, "note") && s.Note != "gift"
		if s.Y != 2*s.ID || s.Town != fmt.Sprint("town ", s.ID%shops) || lacksNote {
			r.t.Fatalf("wrong row %s", s.text)
		}
	}
	r.t.Logf("%d records, each once and in order; %d starts have read input again",
		r.produced, strings.Count(programs.Log(r.t, r.process), "read again"))
}

// sale is a row of an output.
type sale struct {
	ID, Y      int
	Note, Town string
	text       string
}

// readEachOnce returns the rows of an output. It must have each sale once, and those of a shop in order.
func (r *trial) readEachOnce(topic string) (sales []sale) {
	var seen [shops]int
	for _, record := range r.kafka.ReadCommitted(topic) {
		s := sale{text: string(record.Value)}
		must(r.t, json.Unmarshal(record.Value, &s))
		shop := s.ID % shops
		if want := seen[shop]*shops + shop; s.ID != want {
			r.t.Fatalf("%s has row %d in the place of row %d", topic, s.ID, want)
		}
		seen[shop]++
		sales = append(sales, s)
	}
	if len(sales) != r.produced {
		r.t.Errorf("%s has %d rows, want %d", topic, len(sales), r.produced)
	}
	return sales
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
