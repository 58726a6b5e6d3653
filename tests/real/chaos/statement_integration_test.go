//go:build integration

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

// trackerScript registers each name, and gives the ID of its row to a statement. The database keeps
// a hash of the amounts of each name, which changes if one is lost, repeated or out of order.
const trackerScript = copySettings + `
CREATE TABLE seen (name STRING, n INT) WITH ('connector' = 'kafka', 'topic' = 'JOB-seen', 'format' = 'json',
  'key.format' = 'raw', 'key.fields' = 'name');
CREATE TABLE names (name STRING PRIMARY KEY NOT ENFORCED, hash BIGINT)
  WITH ('connector' = 'jdbc', 'url' = '${DATABASE_URL}', 'table-name' = 'names');
CREATE TABLE ids (id BIGINT, name STRING)
  WITH ('connector' = 'jdbc', 'url' = '${DATABASE_URL}', 'table-name' = 'names');
CREATE TABLE entries (id BIGINT, n INT) WITH ('connector' = 'jdbc', 'url' = '${DATABASE_URL}', 'table-name' = 'entries',
  'weir.statement' = 'INSERT INTO entries (name, n) SELECT name, 1 * :n FROM names WHERE id = :id');

INSERT INTO names SELECT name, n FROM seen ON CONFLICT (name) DO UPDATE
SET hash = CASE WHEN names.hash > 1000000 THEN names.hash - 1000000 ELSE 2 * names.hash END + EXCLUDED.hash
WHERE EXCLUDED.hash <> 7;
INSERT INTO entries
SELECT /*+ LOOKUP('table'='i', 'retry-predicate'='lookup_miss', 'retry-strategy'='fixed_delay', 'fixed-delay'='200ms',
  'max-attempts'='1000') */ i.id, s.n
FROM seen s JOIN ids FOR SYSTEM_TIME AS OF PROCTIME() i ON i.name = s.name;`

// tracker runs trackerScript. Its field rows has the expected hashes.
type tracker struct {
	*register
	// sums and counts are those of the expected entries of each name. factor is that of the statement.
	sums, counts map[string]int
	factor       int
}

func TestStatementsRunOnceThroughKillsAndEdits(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		db := postgrestest.Start(t)
		startTracker(t, db, db.URL()).run()
	})
	t.Run("mysql", func(t *testing.T) {
		db := mysqltest.Start(t, mysqltest.MySQL)
		startTracker(t, db, db.URL()).run()
	})
}

func startTracker(t *testing.T, db databaseServer, url string) *tracker {
	r := &register{till: till{newScenario(t, "tracker", 0)}, db: db, rows: map[string]int{}}
	db.Query("CREATE TABLE names (id serial PRIMARY KEY, name varchar(9) UNIQUE, hash bigint)")
	db.Query("CREATE TABLE entries (name varchar(9), n int)")
	r.createTopics(3, "seen", "names", "entries")
	r.file = r.write(trackerScript)
	r.variables = []string{
		"WEIR__CHECKPOINT__STORE=file://" + r.store(), "WEIR__KAFKA__BROKERS=" + r.kafka.Brokers()[0], "DATABASE_URL=" + url,
	}
	r.start(1, r.variables, r.file)
	return &tracker{register: r, sums: map[string]int{}, counts: map[string]int{}, factor: 1}
}

func (r *tracker) run() {
	for round := range int(testrun.Number(r.t, "KILLS", 3)) { //nolint:gosec // a small number
		r.send(round)
		r.pause(1000)
		r.write(strings.NewReplacer("'parallelism.default' = '1'", fmt.Sprintf("'parallelism.default' = '%d'", 3-round%3),
			"1 * :n", fmt.Sprint(r.factor, " * :n")).Replace(trackerScript))
		programs.Restart(r.t, r.victim())
		r.send(round)
		r.awaitRows()

		r.factor++ // the edit takes effect while the sink has no lag
		r.write(strings.Replace(trackerScript, "1 * :n", fmt.Sprint(r.factor, " * :n"), 1))
		programs.Restart(r.t, r.victim())
	}

	r.send(0)
	r.awaitRows()
	r.awaitOutput("the sink runs its own statement or DO UPDATE", "verify", "--allow-unchecked")
	r.awaitOutput(`Table "names" is neither compared nor repaired`, "rebuild", "--tables-only", "--yes")
	r.awaitRows()

	r.write(strings.Replace(trackerScript, "/*+", "/*", 1))
	r.awaitOutput("would drop each record", "upgrade", "--dry-run")
}

// send writes records of names, some of which are new in each round.
func (r *tracker) send(round int) {
	var records []kafkatest.Record
	for range 400 {
		id, n := r.random.Int32N(50*int32(round+1)), r.random.IntN(20) //nolint:gosec // a small number
		name := fmt.Sprint("n", id)
		switch hash, exists := r.rows[name]; {
		case exists && n == 7:
		case hash > 1000000:
			r.rows[name] = hash - 1000000 + n
		default:
			r.rows[name] = 2*hash + n
		}
		r.sums[name] += r.factor * n
		r.counts[name]++
		records = append(records, kafkatest.Record{
			Partition: id % 3, Key: []byte(name), Value: fmt.Appendf(nil, `{"name":%q,"n":%d}`, name, n),
		})
	}
	r.produce("seen", records...)
}

func (r *tracker) awaitRows() {
	var want []string
	for name, hash := range r.rows {
		want = append(want, fmt.Sprint(name, "|", hash, "|", r.counts[name], "|", r.sums[name]))
	}
	slices.Sort(want)
	r.until("the rows", func() error {
		got := r.db.Query("SELECT name, hash, count(n), sum(n) FROM names JOIN entries USING (name) GROUP BY name, hash")
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}
