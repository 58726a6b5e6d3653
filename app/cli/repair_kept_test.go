package cli

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/tests/kafkatest"
)

// keptTables adds the complete table users and the output others. JOB and INPUT begin the names of
// topics.
const keptTables = `CREATE TABLE users (u STRING PRIMARY KEY NOT ENFORCED, age INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'INPUT-users', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE others (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'JOB-others-totals', 'key.format' = 'raw', 'value.format' = 'json');
`

// keptRig has a second input topic that keeps the whole history.
type keptRig struct {
	*repairRig
	// users counts the records of that table.
	users int
}

func newKeptRig(t *testing.T) *keptRig {
	r := &keptRig{repairRig: newFakeRepairRig(t, 1)}
	r.kafka.CreateExactTopic(r.job+"-whole", 2, "retention.ms=-1")
	r.kafka.CreateExactTopic(r.job+"-users", 1, "cleanup.policy=compact")
	r.kafka.CreateExactTopic(r.job+"-copies1", 1, "cleanup.policy=compact")
	r.kafka.CreateExactTopic(r.job+"-copies3", 7, "cleanup.policy=compact")
	for _, suffix := range []string{"-others", "-fresh", "-fresh-others"} {
		r.createOutputs(r.job + suffix)
	}
	return r
}

// withTables completes statements in which @ stands for a number.
func (r *keptRig) withTables(job, statements, number string) string {
	return strings.NewReplacer("JOB", job, "INPUT", r.job, "@", number).Replace(keptTables + statements)
}

// send writes orders with even amounts, and changes all users.
func (r *keptRig) send() {
	var orders, users []kafkatest.Record
	for range 95 {
		orders = append(orders, r.event(fmt.Sprint("k", r.random.IntN(10)), 2*r.random.IntN(50)))
	}
	for i := range 10 {
		row := fmt.Appendf(nil, `{"u":"k%d","age":%d}`, i, r.random.IntN(8))
		users = append(users, kafkatest.Record{Key: fmt.Append(nil, "k", i), Value: row})
	}
	r.users += len(users)
	r.kafka.Produce(r.job+"-users", users...)
	r.sendOrders(orders...)
}

func (r *keptRig) sendOrders(orders ...kafkatest.Record) {
	r.kafka.Produce(r.job+"-in", orders...)
	r.kafka.Produce(r.job+"-whole", orders...)
}

// trim deletes most orders, once the job has committed all input.
func (r *keptRig) trim(file string) {
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool {
		read := map[string]int{}
		for _, p := range m.Positions {
			read[p.Source] += int(p.Offset)
		}
		users, hasUsers := read["users"]
		return read["events"] == r.produced && (!hasUsers || users == r.users)
	})
	for partition := range int32(2) {
		r.deleteRecords(r.job+"-in", partition, 44)
	}
}

// runFresh closes all windows, and runs a new job over the whole history.
func (r *keptRig) runFresh(statements string) {
	r.produced += 100_000
	r.sendOrders(r.event("end", -1), r.event("end", -1))

	file := r.scriptOf(r.job+"-fresh", "off", statements)
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), r.job+"-in'", r.job+"-whole'", 1)), 0o600)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.says("v1", []string{"run", file, "--until=end"}, exitFine)
}

// wantAsFresh compares the outputs whose names have the given infix.
func (r *keptRig) wantAsFresh(infix string) {
	want := r.resultsOf(r.job + "-fresh" + infix)
	if len(want.totals) == 0 {
		r.t.Fatal("the fresh run has no rows")
	}
	r.await(fmt.Sprint(want), func(results) bool {
		got := r.resultsOf(r.job + infix)
		return maps.Equal(got.totals, want.totals) && slices.Equal(got.sales, want.sales)
	})
}

func TestARebuildKeepsTheStateOfTrimmedInput(t *testing.T) {
	t.Parallel()
	const (
		ages = "INSERT INTO others SELECT CAST(age / @ AS STRING), COUNT(*) FROM users GROUP BY 1;\n"
		sums = " AS SELECT k, window_start, window_end, SUM(id) AS n FROM " + tumble +
			" GROUP BY k, window_start, window_end;\n"
		// The views run as one operator, and only the second serves a kept output.
		twins = "CREATE VIEW one" + sums + "CREATE VIEW two" + sums + "INSERT INTO others SELECT k, SUM(n) + @ FROM " +
			"(SELECT * FROM one UNION ALL SELECT * FROM two) GROUP BY k; INSERT INTO sales SELECT k, n FROM two;\n"
		// No amount is odd, so the edit changes the query and none of its results.
		hourly = "INSERT INTO sales SELECT k, SUM(id) FROM TUMBLE(orders, ts, INTERVAL '1' HOUR) " +
			"WHERE amount <> @ GROUP BY k, window_start, window_end;\n"
		joined = "INSERT INTO totals SELECT CAST(age AS STRING), SUM(amount) FROM orders JOIN users ON k = u GROUP BY 1;\n"
		// The second of these topics needs another number of key groups.
		moved = "CREATE TABLE copies (u STRING PRIMARY KEY NOT ENFORCED, age INT) WITH ('connector' = 'upsert-kafka', " +
			"'topic' = 'INPUT-copies@', 'key.format' = 'raw', 'value.format' = 'json');\n" +
			"INSERT INTO copies SELECT * FROM users;\n"
	)
	for name, c := range map[string]struct {
		statements string
		// lossy is true if others loses history.
		lossy, inJob bool
	}{
		"changed open window": {statements: ages + sumOfAll + hourly},
		"shared table":        {statements: ages + joined + salesOf(1) + moved},
		"shared windows":      {statements: twins + sumOfAll + salesOf(0), lossy: true, inJob: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newKeptRig(t)
			before := r.script(r.withTables(r.job, c.statements, "1"))
			after := r.script(r.withTables(r.job, c.statements, "3"))
			r.send()
			r.run(before)
			r.trim(before)

			args := []string{"rebuild", after, "--yes", fmt.Sprint("--in-job=", c.inJob)}
			if c.lossy {
				args = append(args, "--accept=lost-history:"+r.job+"-others-totals")
			}
			finish := r.roll(args...)
			r.send()
			r.runWithKills(after)
			finish()

			r.send()
			r.runFresh(r.withTables(r.job+"-fresh", c.statements, "3"))
			r.wantAsFresh("")
			if !c.lossy {
				r.wantAsFresh("-others")
			}
		})
	}
}
