//go:build integration

package sqlsink

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
)

func TestComparisonsOnPostgreSQL(t *testing.T) {
	server := postgrestest.Start(t)
	runComparisons(t, func(t *testing.T) anyDatabase {
		return anyDatabase{querier: server.Create(t), dialect: pgDialect}
	})
}

func TestComparisonsOnMySQL(t *testing.T) {
	for _, flavor := range mysqltest.AllFlavors() {
		t.Run(string(flavor), func(t *testing.T) {
			server := mysqltest.Start(t, flavor)
			runComparisons(t, func(t *testing.T) anyDatabase {
				return anyDatabase{querier: server.Create(t), dialect: myDialect}
			})
		})
	}
}

func runComparisons(t *testing.T, create func(*testing.T) anyDatabase) {
	for name, test := range map[string]func(*testing.T, anyDatabase){
		"random":        testRandomDamage,
		"stored_forms":  testStoredFormsAreNoDifference,
		"on_their_way":  testRowsOnTheirWay,
		"newer":         testRepairSparesNewerRows,
		"refused":       testRepairOfRefusedRows,
		"limits":        testLimitsOfAComparison,
		"cascade":       testRepairDoesNotCascade,
		"guard":         testGuardedDeletesWait,
		"guard_tree":    testGuardedDeletesOfATree,
		"guard_reject":  testRedriveKeepsTheGuard,
		"guard_trigger": testGuardAllowsTriggers,
		"guard_user":    testGuardOfALimitedUser,
		"columns":       testRepairSparesColumnsOfOtherPipelines,
		"moved_keys":    testRepairAfterKeysHaveMoved,
		"appends":       testAppendedRows,
		"merged_keys":   testMergedKeys,
		"collation":     testKeysOfALooseCollation,
		"read_back":     testRepairReadsItsRowsBack,
	} {
		t.Run(name, func(t *testing.T) { test(t, create(t)) })
	}
}

// wholeLog is the partition of a driver.
type wholeLog struct {
	*driver
	// first is the log start offset.
	first int64
	// beforeSpans, unless it is nil, runs before each call of Spans.
	beforeSpans func()
}

func (l *wholeLog) Read(_ context.Context, _ int32, from, to int64, visit func(*record.Record)) error {
	for _, r := range l.between(from, to) {
		visit(&r)
	}
	return nil
}

func (l *wholeLog) Spans(context.Context) ([]sqltable.Span, error) {
	if l.beforeSpans != nil {
		l.beforeSpans()
	}
	return []sqltable.Span{{From: l.first, To: int64(len(l.log))}}, nil
}

func (l *wholeLog) compare(repair bool) (result verification.Output) {
	l.t.Helper()
	o := sqltable.CompareOptions{Topic: l.at, Dir: l.t.TempDir(), Repair: repair, Progress: func(string) {}}
	if err := l.sink.Compare(l.t.Context(), l, o, &result); err != nil {
		l.t.Fatal(err)
	}
	return result
}

// wantCounts compares, and checks the counts that are not zero, such as "equal=2 missing=1".
func (l *wholeLog) wantCounts(want string) verification.Output {
	l.t.Helper()
	r := l.compare(false)
	var got []string
	names := strings.Fields("equal missing extra foreign different changing unchecked")
	for i, n := range []int64{r.Equal, r.Missing, r.Extra, r.Foreign, r.Different, r.Changing, int64(len(r.Unchecked))} {
		if n > 0 {
			got = append(got, fmt.Sprint(names[i], "=", n))
		}
	}
	if strings.Join(got, " ") != want {
		for _, e := range r.Examples {
			l.t.Logf("%s %s: %v, expected %v", e.Fault, e.Key, shown(e.Actual), shown(e.Expected))
		}
		l.t.Fatalf("got %v %q, want %s", got, r.Unchecked, want)
	}
	return r
}

func shown(text *string) string {
	if text == nil {
		return "no row"
	}
	return *text
}

func openCounts(t *testing.T, db anyDatabase, columns string, target sqltable.Spec) *wholeLog {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, " + columns + ")")
	target.Key = fields(schema.Int, "id")
	return &wholeLog{driver: open(t, db.URL(), target)}
}

// The test keeps a model of the topic and of the damage, from which it knows the counts.
func testRandomDamage(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int, note varchar(9)", sqltable.Spec{})
	random, model := rand.New(rand.NewPCG(1, 2)), map[int]int{}
	const keys, deleted = 3000, -1
	for n := range 3 * keys {
		id := random.IntN(keys)
		if random.IntN(4) == 0 {
			l.add(fmt.Sprint(id), "-")
			model[id] = deleted
		} else {
			l.add(fmt.Sprint(id), fmt.Sprintf(`{"n":%d}`, n))
			model[id] = n
		}
	}
	l.succeeds()
	db.Query("UPDATE t SET note = 'theirs'; DELETE FROM t WHERE id % 2 = 0; UPDATE t SET n = NULL WHERE id % 10 = 1")

	var equal, missing, extra, foreign, different int
	var inserted, want []string
	for id := range keys {
		n, known := model[id]
		note := "theirs"
		switch {
		case !known || n == deleted:
			inserted = append(inserted, fmt.Sprintf("(%d, 0, 'theirs')", id))
			extra++
			if known {
				continue
			}
			foreign++
		case id%2 == 0:
			missing++
			note = "NULL"
		case id%10 == 1:
			different++
		default:
			equal++
		}
		want = append(want, fmt.Sprintf("%d|%d|%s", id, n, note))
	}
	db.Query("INSERT INTO t VALUES " + strings.Join(inserted, ", "))

	const counts = "equal=%d missing=%d extra=%d foreign=%d different=%d"
	found := l.wantCounts(fmt.Sprintf(counts, equal, missing, extra, foreign, different))
	if len(found.Examples) != 4*verification.ExamplesPerFault {
		t.Errorf("got the examples %v", found.Examples)
	}
	repaired := verification.Repair{Written: int64(missing + different), Deleted: int64(extra - foreign)}
	if got := *l.compare(true).Repair; got != repaired {
		t.Errorf("got %+v, want %+v", got, repaired)
	}
	wantRows(t, db, "SELECT * FROM t ORDER BY id", want...)
	l.wantCounts(fmt.Sprintf("equal=%d extra=%d foreign=%[2]d", equal+missing+different, foreign))
}

// Each column alters the text of its values. The two values of a case still differ when stored.
func testStoredFormsAreNoDifference(t *testing.T, db anyDatabase) {
	for n, c := range []struct {
		postgres, mysql string
		kind            schema.Kind
		values          []string
	}{
		{"numeric(8,2)", "decimal(8,2)", schema.Float, []string{"8.025", "-0.001", "1e2", "8.024999999999999", "-2.675"}},
		{"numeric", "decimal(20,5) zerofill", schema.Decimal, []string{"1.50", "2", `"0.10"`}},
		{"real", "float", schema.Float, []string{"0.1", "16777217", "1.2345678", "1.2345679e-20", "-0.0"}},
		{"double precision", "double", schema.Float, []string{"0.30000000000000004", "0.3", "1E300", "5"}},
		{"numeric(7,3)", "float(7,3)", schema.Float, []string{"1.23456", "-7.0005", "1234.5675"}},
		{"numeric(9,1)", "double(9,1)", schema.Float, []string{"0.25", "-0.35", "1234.5675"}},
		{"int", "int(5) zerofill", schema.Float, []string{"2.5", "7.0", "3.5"}},
		{"boolean", "bit(1)", schema.Bool, []string{"true", "false"}},
		{"char(5)", "char(5)", schema.String, []string{`"a"`, `"A"`, `""`, `"é"`}},
		{"varchar(5)", "varchar(5) CHARACTER SET latin1", schema.String, []string{`"a "`, `"a"`, `"é"`, `""`}},
		{"bytea", "blob", schema.Bytes, []string{`"AP8="`, `""`}},
		{"timestamptz(0)", "timestamp(0) NULL", schema.Timestamp, []string{
			`"2026-03-01T10:00:00.6+02:00"`, `"2026-12-31T23:59:59.9999996Z"`, `"2026-03-01T10:00:00.4999996Z"`,
		}},
		{"timestamp(3)", "datetime(3)", schema.Timestamp, []string{
			`"2026-03-01T10:00:00.12351Z"`, "1700000000123", `"1969-03-01T10:00:00.0005Z"`,
		}},
		{"date", "date", schema.Date, []string{`"2026-03-01"`, `"0999-01-02"`}},
		{"time(1)", "time(1)", schema.Time, []string{`"10:00:00.25"`, `"09:30"`, `"23:59:59.96"`}},
		{"jsonb", "json", schema.Any, []string{
			`{"b":1.0, "aa":[1e2,"\u00e9<"],"a":{}}`, `{"b":2}`, `[ ]`, "18446744073709551615",
		}},
		{"uuid", "char(36)", schema.UUID, []string{
			`"A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"`, `"00000000-0000-4000-8000-000000000001"`,
		}},
		{"numeric(4,1)[]", "json", schema.Any, []string{`[1, null, 2.50]`, `[]`}},
		{"interval", "enum('1 day','90 minutes')", schema.String, []string{`"1 day"`, `"90 minutes"`}},
	} {
		name, declared := fmt.Sprint("t", n), db.either(c.postgres, c.mysql)
		t.Run(declared, func(t *testing.T) {
			db.Query(fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, v %s)", name, declared))
			l := &wholeLog{driver: open(t, db.URL(), sqltable.Spec{
				Table: sqltable.Name{Table: name}, Key: fields(schema.Int, "id"), Fields: fields(c.kind, "v"),
			})}
			for id, value := range append(c.values, "null") {
				l.add(fmt.Sprint(id), `{"v":`+value+"}")
			}
			l.succeeds()
			rows := len(c.values) + 1
			l.wantCounts(fmt.Sprint("equal=", rows))

			// Each key gets the value of its neighbor.
			db.Query(fmt.Sprintf("UPDATE %s SET id = id + 101; UPDATE %[1]s SET id = (id - 100) %% %d", name, rows))
			l.wantCounts(fmt.Sprint("different=", rows))
			l.compare(true)
			l.wantCounts(fmt.Sprint("equal=", rows))
		})
	}

	db.Query("CREATE TABLE t (a int, b " + db.either("timestamptz", "timestamp") +
		", c char(4), n int, PRIMARY KEY (a, b, c))")
	l := &wholeLog{driver: open(t, db.URL(), sqltable.Spec{Key: fields(schema.String, "a", "b", "c")})}
	l.add(`["070","2026-03-01T12:00:00+02:00","x"]`, `{"n":1}`, "-").add(`["70","2026-03-01T10:00:00Z","x"]`, `{"n":2}`)
	l.add(`["08","2026-03-01T10:00:00Z","y"]`, `{"n":3}`).succeeds()
	l.wantCounts("equal=2")
}

func testRowsOnTheirWay(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int UNIQUE", sqltable.Spec{})
	l.sink.searchAfter = searchAfter
	l.add("1", `{"n":1}`).add("2", `{"n":2}`).add("3", `{"n":3}`).add("4", `{"n":4}`).succeeds()

	l.add("2", "-")
	last := &l.log[len(l.log)-1]
	*last = deletion.Provisional(*last, l.at.Topic)
	l.sink.topic = l.at.Topic
	l.sink.table.Store(nil)
	l.succeeds()
	wantRows(t, db, "SELECT count(*) FROM t", "4")
	l.wantCounts("equal=3 changing=1")

	// These records come after the comparison has begun, and compaction removes the first of key 3.
	calls := 0
	l.beforeSpans = func() {
		calls++
		if calls == 4 {
			l.add("3", `{"n":30}`).add("4", "-").add("5", `{"n":5}`)
		}
	}
	l.compacted = map[int64]bool{2: true}
	l.wantCounts("equal=2 changing=2")

	// The change of key 6 is parked, and the writer goes on with key 7.
	l.add("6", `{"n":1}`).add("7", `{"n":7}`)
	if err := l.try(); err != nil || !l.last.Parks {
		t.Fatalf("got %v and %+v", err, l.last)
	}
	l.wantCounts("equal=4 changing=1 unchecked=1")
	if got := *l.compare(true).Repair; got != (verification.Repair{}) {
		t.Errorf("the repair has done %+v", got)
	}
}

func testRepairSparesNewerRows(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int", sqltable.Spec{})
	l.add("1", `{"n":1}`).add("2", `{"n":2}`).add("3", `{"n":3}`).add("4", "-").succeeds()
	db.Query("DELETE FROM t; INSERT INTO t VALUES (4, 0)")

	// The writer gets newer records when the comparison has read the topic for the last time.
	late := &lateLog{wholeLog: l, readsBefore: 2, then: func() {
		l.add("1", `{"n":10}`).add("2", "-").add("4", `{"n":40}`).succeeds()
	}}
	var result verification.Output
	o := sqltable.CompareOptions{Topic: l.at, Dir: t.TempDir(), Repair: true, Progress: func(string) {}}
	if err := l.sink.Compare(t.Context(), late, o, &result); err != nil || result.Differing() != 4 {
		t.Fatalf("got %+v and %v", result, err)
	}
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "1|10", "3|3", "4|40")
}

// lateLog calls then after a number of reads.
type lateLog struct {
	*wholeLog
	readsBefore int
	then        func()
}

func (l *lateLog) Read(ctx context.Context, partition int32, from, to int64, visit func(*record.Record)) error {
	err := l.wholeLog.Read(ctx, partition, from, to, visit)
	l.readsBefore--
	if l.readsBefore == 0 {
		l.then()
	}
	return err
}

func testRepairOfRefusedRows(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n smallint, parent int, FOREIGN KEY (parent) REFERENCES t (id)",
		sqltable.Spec{Rejects: sqltable.Name{Table: "rejects"}})
	l.add("3", `{"n":3}`).add("2", `{"n":2,"parent":3}`).add("1", `{"n":1,"parent":2}`)
	l.add("4", `{"n":4}`, `{"n":99999}`).add("5", `{"n":"five"}`).add("six", `{"n":6}`).succeeds()
	db.Query("DELETE FROM t WHERE id = 1; DELETE FROM t WHERE id = 2; DELETE FROM t WHERE id = 3")
	l.wantCounts("missing=5 different=1")

	if got := l.compare(true).Repair; got.Written != 3 || got.Refused != 3 || got.FirstRefusal == "" {
		t.Errorf("got %+v", got)
	}
	l.wantCounts("equal=3 missing=2 different=1")
}

func testLimitsOfAComparison(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int", sqltable.Spec{})
	l.add("1", `{"n":1}`).add("2", `{"n":2}`).succeeds()
	l.first = 1
	l.wantCounts("equal=1 unchecked=1")

	l.first = 0
	db.Query("UPDATE t SET n = 9; INSERT INTO weir_offsets SELECT table_name, 'other', " + db.either(
		"partition, next_offset, leader_epoch, topic_id, relation, partitions",
		"`partition`, next_offset, leader_epoch, topic_id, partitions") + " FROM weir_offsets")
	if got := l.wantCounts("different=2"); got.Doubted() != 2 {
		t.Errorf("got %+v", got)
	}
	l.compare(true)
	wantRows(t, db, "SELECT n FROM t", "9", "9")
}
