//go:build integration

package compat

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// tablesScript takes the brokers, the directory and a query over the tables l and r, whose rows go to o.
const tablesScript = `SET 'pipeline.name' = 'tables';
SET 'weir.kafka.brokers' = '%s';
SET 'weir.state.dir' = '%s/state';
SET 'weir.checkpoint.store' = 'file://%[2]s/store';
SET 'weir.checkpoint.interval' = '100ms';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE l (id INT, n INT, PRIMARY KEY (id) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'l', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE r (id INT, n INT, PRIMARY KEY (id) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'r', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE o (id INT, n INT, PRIMARY KEY (id) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'o', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO o %s;
`

// tablesJob runs tablesScript.
type tablesJob struct{ *job }

func newTablesJob(t *testing.T) tablesJob {
	kafka, dir := kafkatest.Fake(t).Endpoint, t.TempDir()
	for _, topic := range []string{"l", "r", "o"} {
		kafka.CreateExactTopic(topic, 1)
	}
	return tablesJob{&job{t: t, kafka: kafka, dir: dir, file: filepath.Join(dir, "job.sql"), listen: ports.Free(t)}}
}

func (j tablesJob) setQuery(query string) {
	writeFile(j.t, j.file, fmt.Sprintf(tablesScript, j.kafka.Brokers()[0], j.dir, query))
}

// write sets rows whose n is their id. A negative id deletes the row.
func (j tablesJob) write(topic string, ids ...int) {
	for _, id := range ids {
		r := kafkatest.Record{Key: fmt.Appendf(nil, `{"id":%d}`, max(id, -id))}
		if id > 0 {
			r.Value = fmt.Appendf(nil, `{"id":%d,"n":%[1]d}`, id)
		}
		j.kafka.Produce(topic, r)
	}
}

// runUntil runs a binary until the output has the given n for each id, and no other row.
func (j tablesJob) runUntil(version *tree, want map[int]int, flags ...string) {
	j.t.Helper()
	p := j.start(version, j.listen, nil, flags...)
	j.kafka.Until("the rows", func(ctx context.Context) error {
		if _, err := p.status(ctx); err != nil {
			return err
		}
		got := map[int]int{}
		for _, r := range j.kafka.ReadCommitted("o") {
			id := decode[struct{ ID int }](j.t, r.Key).ID
			delete(got, id)
			if r.Value != nil {
				got[id] = decode[struct{ N int }](j.t, r.Value).N
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
	p.stop()
}

func (j tablesJob) plan(current *tree) upgrade.Rollback {
	j.t.Helper()
	return decode[upgrade.Rollback](j.t, current.run(j.t, "rollback", j.file, "--dry-run", "--output=json"))
}

// TestARollbackUndoesAnEditFromBeforeTheUpgrade gives the command the file from before a wrong edit, which the
// release has deployed. The current binary must choose by that file, and carry the rollback out itself.
func TestARollbackUndoesAnEditFromBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	const right, wrong = "SELECT 0, SUM(n) FROM l", "SELECT 0, SUM(n * 100) FROM l"
	released, current := newest.trees(t)
	j := newTablesJob(t)
	j.setQuery(right)
	j.write("l", 1)
	j.runUntil(released, map[int]int{0: 1})
	j.setQuery(wrong)
	j.write("l", 2)
	j.runUntil(released, map[int]int{0: 300})
	j.write("l", 3)
	j.runUntil(current, map[int]int{0: 600})

	if plan := j.plan(current); !plan.ToEarlierRelease || plan.IsUnrecognized || len(plan.Alternatives) > 0 {
		t.Errorf("the running file leads to %+v, want the return to the release", plan)
	}
	j.setQuery("SELECT 0, MAX(n) FROM l")
	said, err := output("", current.weir, "rollback", j.file, "--dry-run")
	if err == nil || strings.Count(string(said)+err.Error(), "--savepoint=") < 2 {
		t.Errorf("a file that never ran is not refused with both savepoints: %v\n%s", err, said)
	}

	j.setQuery(right)
	if plan := j.plan(current); plan.ToEarlierRelease || !checkpoint.IsAutomatic(plan.Savepoint.Name) {
		t.Fatalf("the former file leads to %+v, want the savepoint of the edit", plan)
	}
	j.prepareRoll(current, "rollback", "--yes", "--address", j.listen)
	j.runUntil(current, map[int]int{0: 6})
	if plan := j.plan(current); plan.Stage != upgrade.Restored {
		t.Errorf("the stage is %s after the rollback", plan.Stage)
	}
}

// TestARollbackListsTheWayToTheRelease has two savepoints of one file, of which the release can read one.
func TestARollbackListsTheWayToTheRelease(t *testing.T) {
	t.Parallel()
	const first = "SELECT id, n FROM l"
	released, current := newest.trees(t)
	j := newTablesJob(t)
	j.setQuery(first)
	j.write("l", 1)
	j.runUntil(released, map[int]int{1: 1})
	j.write("l", 2)
	j.runUntil(current, map[int]int{1: 1, 2: 2})
	j.setQuery("SELECT id, n * 2 FROM l")
	j.write("l", 1, 2)
	j.runUntil(current, map[int]int{1: 2, 2: 4})

	j.setQuery(first)
	plan := j.plan(current)
	if plan.ToEarlierRelease || len(plan.Alternatives) != 1 || !plan.Alternatives[0].ToEarlierRelease {
		t.Fatalf("got %+v, want the edit, with the upgrade as an alternative", plan)
	}
	current.run(t, "rollback", j.file, "--yes", "--savepoint", plan.Alternatives[0].Savepoint)
	j.runUntil(released, map[int]int{1: 1, 2: 2})
}

// TestTheReturnToTheReleaseDeletesRows upgrades by a plain restart. The pairs 2 and 3 first match after the
// upgrade, and one side of each is deleted before the replay, in which one of them never forms.
func TestTheReturnToTheReleaseDeletesRows(t *testing.T) {
	t.Parallel()
	released, current := newest.trees(t)
	j := newTablesJob(t)
	j.setQuery("SELECT l.id, r.n FROM l JOIN r ON r.id = l.n")
	j.write("l", 1, 2)
	j.write("r", 1, 3)
	j.runUntil(released, map[int]int{1: 1})
	j.write("l", 3)
	j.write("r", 2)
	j.runUntil(current, map[int]int{1: 1, 2: 2, 3: 3})

	flags := j.prepareReturn(current)
	j.write("l", -1, -2, 4)
	j.write("r", -3, 4)
	j.runUntil(released, map[int]int{4: 4}, flags...)
}
