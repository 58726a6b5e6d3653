package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
)

func TestScriptsWithoutBrokers(t *testing.T) { transcript(t, "testdata/standalone") }

func TestTheChangesOfAQueryAreAnInput(t *testing.T) {
	const sums = "SELECT k, SUM(n) AS n FROM t GROUP BY k HAVING SUM(n) > 0"
	random := rand.New(rand.NewPCG(1, 2))
	var lines string
	for range 200 {
		lines += fmt.Sprintf("{\"k\":%d,\"n\":%d}\n", random.IntN(9), random.IntN(9)-4)
	}

	final := query.Options{Final: true, JSON: true}
	changes := ask(t, sums, map[string]string{"t": lines}, query.Options{JSON: true})
	got := ask(t, "CREATE TABLE t (PRIMARY KEY (k)); SELECT * FROM t", map[string]string{"t": changes}, final)
	if want := ask(t, sums, map[string]string{"t": lines}, final); got != want || !strings.HasPrefix(want, `{"k"`) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAJobSortsByEventTimeAcrossRestarts(t *testing.T) {
	const script = `SET pipeline.name=shop;
		CREATE TABLE a (n BIGINT, ts AS TO_TIMESTAMP_LTZ(n, 0), WATERMARK FOR ts AS ts - INTERVAL '20' SECOND)
		  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
		CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json') AS SELECT n FROM a ORDER BY ts`
	o := load(t, "job.sql", script)
	o.Start = time.Unix(1000, 0)
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	random := rand.New(rand.NewPCG(3, 4))
	var want, got []string
	for i := range 60 {
		want = append(want, fmt.Sprintf(`{"n":%d}`, 100+i+random.IntN(15)))
		appendAndCommit(t, job, "a", []record.Record{{Value: []byte(want[i])}})
		if i%25 == 0 {
			must(t, job.Restart(o))
		}
	}
	must(t, job.Finish(t.Context()))

	for _, r := range job.Output("b") {
		got = append(got, string(r.Value))
	}
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
