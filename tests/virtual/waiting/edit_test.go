package waiting

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// answer is a row of an output.
type answer struct {
	ID, Y      int
	Note, Town string
}

func answersOf(t *testing.T, records []kafkatest.Record) []answer {
	all := make([]answer, len(records))
	for i, r := range records {
		must(t, json.Unmarshal(r.Value, &all[i]))
	}
	return all
}

// wantEachOnce checks that the rows have the IDs below n, and that those with the same remainder by
// streams are in order.
func wantEachOnce(t *testing.T, rows []answer, n, streams int) {
	t.Helper()
	seen := make([]int, streams)
	for _, a := range rows {
		stream := a.ID % streams
		if want := seen[stream]*streams + stream; a.ID != want {
			t.Fatalf("row %d is in the place of row %d", a.ID, want)
		}
		seen[stream]++
	}
	if len(rows) != n {
		t.Errorf("%d rows, want %d", len(rows), n)
	}
}

const (
	// The view changes the rows before the function, and the INSERT those behind it.
	oldView = "CREATE VIEW v AS SELECT id, x + 0 AS x, ts FROM asks;"
	newView = "CREATE VIEW v AS SELECT id, x * 1 AS x, note, ts FROM asks;"
	oldSQL  = oldView + "INSERT INTO answers SELECT id, twice(x), 'old' FROM v;"
	newSQL  = newView + "INSERT INTO answers SELECT id, twice(x), note FROM v;"
	copying = "INSERT INTO copies SELECT id FROM asks;"

	maxima = `CREATE VIEW maxima AS SELECT id, MAX(x) AS n
		FROM TABLE(TUMBLE(TABLE asks, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY id, window_start, window_end;`

	total, stuckAt = 300, 100
)

// stickAt runs statements until the function refuses the argument stuckAt.
func (j *job) stickAt(statements string) {
	j.function.limit.Store(stuckAt)
	j.produce(total, false)
	j.edit(statements)
	j.start()
	j.awaitOutage()
}

func TestAnEditedJobProcessesTheWaitingRecords(t *testing.T) {
	const (
		odd      = " WHERE MOD(id, 2) = 1"
		evenRows = " UNION ALL SELECT id, 2 * x, note FROM asks WHERE MOD(id, 2) = 0;"
	)
	for name, c := range map[string]struct{ before, after string }{
		"a further column":      {oldSQL, newSQL},
		"another function":      {oldSQL, strings.Replace(newSQL, "twice", "doubled", 1)},
		"no function":           {oldSQL, "INSERT INTO answers SELECT id, 2 * x, note FROM asks;"},
		"a second statement":    {oldSQL + copying, newSQL + copying},
		"only the second stays": {oldSQL + copying, "INSERT INTO answers SELECT id, 2 * x, note FROM asks;" + copying},
		"two functions in a row": {
			"INSERT INTO answers SELECT id, twice(doubled(-x) / -2), 'old' FROM asks;",
			"INSERT INTO answers SELECT id, -doubled(-x), note FROM asks;",
		},
		"one branch of a union": {
			strings.TrimSuffix(oldSQL, ";") + odd + evenRows, strings.TrimSuffix(newSQL, ";") + odd + evenRows,
		},
	} {
		for how, end := range map[string]func(*job){"stop": (*job).stop, "kill": (*job).kill} {
			virtual.Subtest(t, name+"/"+how, func(t *testing.T) {
				j := newJob(t)
				j.stickAt(c.before)
				end(j)

				j.edit(c.after)
				j.settings.Subtasks = 3
				must(t, j.plan())
				j.finish()
				if strings.Contains(c.after, copying) {
					wantEachOnce(t, answersOf(t, j.kafka.ReadCommitted("copies")), total, partitions)
				}
			})
		}
	}
}

// finish runs the edited job with a healthy function, and checks its answers.
func (j *job) finish() {
	j.function.limit.Store(noLimit)
	j.start()
	j.awaitRecords("answers", total)
	j.stop()

	rows := answersOf(j.t, j.kafka.ReadCommitted("answers"))
	wantEachOnce(j.t, rows, total, partitions)
	for _, a := range rows {
		if a.Y != 2*a.ID || a.ID >= stuckAt && a.Note != "new" {
			j.t.Fatalf("wrong row %+v", a)
		}
	}
}

func TestAnEditedJobProcessesTheWaitingRecordsOfASavepoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.stickAt(oldSQL)
		j.stop()
		_, err := sidecar.CreateSavepoint(t.Context(), j.settings, "stuck", func(string, int64) {})
		must(t, err)

		j.edit(newSQL)
		j.settings.Restore.Savepoint = "stuck"
		j.finish()
	})
}

func TestRecordsThatAreReadAgainAreNotLate(t *testing.T) {
	virtual.Test(t, testRecordsThatAreReadAgainAreNotLate)
}

func testRecordsThatAreReadAgainAreNotLate(t *testing.T) {
	const windows = `CREATE VIEW w AS SELECT id, ts FROM v WHERE twice(x) >= 0;
		INSERT INTO answers SELECT MIN(id) / 10, CAST(COUNT(*) AS INT), ''
		FROM TABLE(TUMBLE(TABLE w, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY window_start, window_end;`
	const closed = total/10 - 1
	j := newJob(t)
	j.stickAt(oldView + windows)
	j.stop()

	j.edit(oldView + strings.Replace(windows, "twice", "doubled", 1))
	j.function.limit.Store(noLimit)
	j.start()
	j.awaitRecords("answers", closed)
	j.stop()

	rows := answersOf(t, j.kafka.ReadCommitted("answers"))
	wantEachOnce(t, rows, closed, closed)
	for _, a := range rows {
		if a.Y != 10 {
			t.Errorf("window %d has %d records", a.ID, a.Y)
		}
	}
}

func TestAFunctionBehindStateCanBeEditedWhileRecordsWait(t *testing.T) {
	const closed = total - 10
	for _, result := range []string{"-twice(-n)", "doubled(n)", "2 * n"} {
		virtual.Subtest(t, result, func(t *testing.T) {
			j := newJob(t)
			j.stickAt(maxima + "INSERT INTO answers SELECT id, twice(n), '' FROM maxima;")
			j.stop()

			j.edit(maxima + "INSERT INTO answers SELECT id, " + result + ", '' FROM maxima;")
			must(t, j.plan())
			j.function.limit.Store(noLimit)
			j.start()
			j.awaitRecords("answers", closed)
			j.stop()

			rows := answersOf(t, j.kafka.ReadCommitted("answers"))
			wantEachOnce(t, rows, closed, closed)
			for _, a := range rows {
				if a.Y != 2*a.ID {
					t.Fatalf("wrong row %+v", a)
				}
			}
		})
	}
}

// wantRefusal checks that weir plan and the start give the same refusal.
func (j *job) wantRefusal(obstacle string) *sidecar.InFlightError {
	planned, refused := errors.AsType[*sidecar.InFlightError](j.plan())
	if !refused || !strings.Contains(planned.Obstacle, obstacle) {
		j.t.Fatalf("weir plan: %v, want %q", j.plan(), obstacle)
	}

	j.start()
	if err := j.running.Wait(); err == nil || !strings.Contains(err.Error(), planned.Error()) {
		j.t.Fatalf("the start: %v\nweir plan: %v", err, planned)
	}
	return planned
}

func TestRecordsAreNotReadAgainIfThatCouldLoseOrRepeatResults(t *testing.T) {
	for obstacle, statements := range map[string]string{
		"several results": "CREATE VIEW v AS SELECT id, x + tag / 200 AS n FROM asks CROSS JOIN UNNEST(tags) AS u(tag);" +
			"INSERT INTO answers SELECT id, twice(n), '' FROM v;",
		"no single input record": maxima + "CREATE VIEW v AS SELECT id, n + id / 200 AS n FROM maxima;" +
			"INSERT INTO answers SELECT id, twice(n), '' FROM v;",
		"fall between": "INSERT INTO answers SELECT id, twice(x), '' FROM asks WHERE id < 200;" +
			"INSERT INTO copies SELECT id FROM asks WHERE id >= 200;",
		"get them again": "CREATE VIEW v AS SELECT id, doubled(-x) AS d FROM asks;" +
			"INSERT INTO answers SELECT id, twice(-d), '' FROM v; INSERT INTO copies SELECT d FROM v;",
	} {
		virtual.Subtest(t, obstacle, func(t *testing.T) {
			j := newJob(t)
			j.stickAt(statements)
			j.stop()

			j.edit(strings.NewReplacer("twice", "doubled", "200", "50").Replace(statements))
			if err := j.wantRefusal(obstacle); !strings.Contains(err.Error(), "correct only that step") {
				t.Errorf("no remedy for a stuck function: %v", err)
			}

			j.edit(strings.Replace(statements, "twice(", "-twice(-1 * ", 1))
			must(t, j.plan())
		})
	}
}

func TestAnEditOfAColumnCannotDropRecordsBetweenTwoFilters(t *testing.T) {
	virtual.Test(t, testAnEditOfAColumnCannotDropRecordsBetweenTwoFilters)
}

func testAnEditOfAColumnCannotDropRecordsBetweenTwoFilters(t *testing.T) {
	const statements = `CREATE VIEW v AS SELECT id, x + 0 AS x, id / 200 AS size FROM asks;
		INSERT INTO answers SELECT id, twice(x), 'old' FROM v WHERE size = 0;
		INSERT INTO copies SELECT id FROM v WHERE size > 0;`
	j := newJob(t)
	j.stickAt(statements)
	j.stop()

	j.edit(strings.NewReplacer("old", "new", "200", "50").Replace(statements))
	_ = j.wantRefusal("fall between")

	j.edit(strings.NewReplacer("old", "new", "x + 0", "x * 1").Replace(statements))
	must(t, j.plan())
}

func TestARefusedEditIsAlsoRefusedInTwoStepsWhileTheRecordsWait(t *testing.T) {
	virtual.Test(t, testARefusedEditIsAlsoRefusedInTwoStepsWhileTheRecordsWait)
}

func testARefusedEditIsAlsoRefusedInTwoStepsWhileTheRecordsWait(t *testing.T) {
	const statements = `CREATE VIEW v AS SELECT id, x + 0 AS x FROM asks WHERE id < 200;
		INSERT INTO answers SELECT id, twice(x), '' FROM v;
		INSERT INTO copies SELECT id FROM asks WHERE id >= 200;`
	j := newJob(t)
	j.stickAt(statements)
	j.stop()

	filtered := strings.ReplaceAll(statements, "200", "50")
	j.edit(filtered)
	for range 2 {
		j.start()
		j.awaitOutage()
		j.stop()
	}

	j.edit(strings.NewReplacer("twice", "doubled", "x + 0", "x * 1").Replace(filtered))
	_ = j.wantRefusal("an earlier edit")

	j.edit(strings.Replace(filtered, "twice", "doubled", 1))
	j.function.limit.Store(noLimit)
	j.start()
	j.await("each record in one output", func(jobstatus.Status) bool {
		return len(j.kafka.ReadCommitted("answers"))+len(j.kafka.ReadCommitted("copies")) == total
	})
}

func TestOnlyWaitingRecordsThatKafkaHasDeletedAreLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.function.limit.Store(0)
		j.produce(10, false)
		j.edit(oldSQL)
		j.start()
		j.await("a checkpoint with all records", func(jobstatus.Status) bool { return j.inFlight() == 10 })
		j.stop()

		must(t, j.kafka.DeleteRecords("asks", 0, 3))
		j.edit(newSQL)
		e := j.wantRefusal("no longer has")
		if e.Records != 3 {
			t.Errorf("%d records are reported, want 3", e.Records)
		}

		j.settings.AcceptLoss = []string{e.Loss()}
		j.function.limit.Store(noLimit)
		j.start()
		j.awaitRecords("answers", 7)
		j.await("the damage", func(s jobstatus.Status) bool {
			return len(s.Damage) == 1 && strings.Contains(s.Damage[0].Text, "dropped in-flight records (3)")
		})
	})
}

func TestWaitingRecordsAreNotReadFromARecreatedTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.function.limit.Store(0)
		j.produce(4, false)
		j.edit(oldSQL)
		j.start()
		j.await("a checkpoint with all records", func(jobstatus.Status) bool { return j.inFlight() == 4 })
		j.stop()

		j.kafka.Endpoint.DeleteTopic("asks")
		j.kafka.CreateExactTopic("asks", partitions)
		j.produce(4, false)
		j.settings.AcceptLoss = []string{consent.Replaced("asks", j.kafka.TopicInfo("asks").TopicID)}
		j.start()
		j.await("the records of both topics", func(jobstatus.Status) bool { return j.inFlight() == 8 })
		j.stop()

		j.edit(newSQL)
		_ = j.wantRefusal("their topic")
	})
}
