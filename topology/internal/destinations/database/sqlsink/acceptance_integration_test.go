//go:build integration

package sqlsink

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/postgrestest"
)

type querier interface {
	URL() string
	URLFor(login string) string
	Query(statements string) []string
}

type proxy interface {
	URL() string
	Arm(postgrestest.Fault) (await func())
}

// anyDatabase is an empty database of any dialect.
type anyDatabase struct {
	querier
	dialect *dialect
	// pooledURL leads through a pooler, if the dialect supports one.
	pooledURL func() string
	proxied   func() proxy
}

func (db anyDatabase) either(forPostgres, forMySQL string) string {
	if db.dialect == pgDialect {
		return forPostgres
	}
	return forMySQL
}

// runAcceptance runs the tests that each database must pass.
func runAcceptance(t *testing.T, create func(*testing.T) anyDatabase) {
	for name, test := range map[string]func(*testing.T, anyDatabase){
		"upserts":         testUpserts,
		"grown":           testGrownTopic,
		"uneven":          testUnevenGrowth,
		"defaults":        testDefaults,
		"lost_commits":    testLostCommits,
		"pooled":          testCompetingWriters,
		"lost_offsets":    testLostOffsets,
		"clusters":        testTwoClusters,
		"no_parent":       testMissingParent,
		"former_value":    testFormerValue,
		"redrive":         testRedrive,
		"redrive_appends": testRedriveOfAppends,
		"redrive_race":    testRedriveBesideAWriter,
		"refused":         testRefusedRecord,
		"retired":         testRetiredOffsets,
		"original":        testCopyTakesTheOffsets,
		"odd_names":       testOddNames,
		"rounding":        testRoundingIsThatOfAnInsert,
		"never_cut":       testExactValuesAreNeverCut,
		"cut_nanoseconds": testNanosecondsAreCutIfAskedFor,
		"fit_warnings":    testWarningsOfNarrowColumns,
		"steps":           testStepsEndABlockage,
		"swap":            testSwapOfUniqueValues,
		"parked":          testParkedChanges,
		"parked_fenced":   testParkingFencesWriters,
		"parked_released": testAReleaseTakesOverParkedChanges,
		"parked_moved":    testParkedKeyMoves,
		"parked_limit":    testParkedChangesAreBounded,
		"parked_rejects":  testParkedChangesAndRejects,
		"parked_user":     testParkingNeedsDelete,
		"parked_restored": testRestoreUndoesARetry,
		"parked_stale":    testStaleEnds,
		"parked_cut":      testTruncatedLog,
		"parked_regrown":  testTruncatedLogThatHasGrownAgain,
		"bystanders":      testBystandersOfACycle,
		"lasting":         testLastingConflict,
		"cycles":          testCycles,
		"cycle_of_tables": testCycleOfTwoTables,
		"histories":       testRandomHistories,
		"application":     testApplicationKeepsItsData,
		"noticed_deletes": testNoticedDeletes,
		"temporary":       testTemporaryValues,
		"remedies":        testRemediesForCycles,
		"rehearsals":      testTriggersAreRehearsed,
		"own_remedy":      testEachSinkNamesItsOwnCycle,
		"unchanged":       testUnchangedColumnsStay,
		"cycle_rejects":   testCyclesAreNotRejected,
		"chains":          testChainsTakeLinearTries,
		"late_parent":     testChildWaitsForItsParent,
		"parked_parent":   testChildWaitsForAParkedParent,
		"no_room":         testChildWithoutRoomWaits,
		"kept_histories":  testKeptHistories,
		"kept_errors":     testKeepingHidesNoError,
		"kept_index":      testKeepingNeedsAnIndex,
		"kept_generated":  testGeneratedKeyIsNoConflict,
		"kept_race":       testKeepersRace,
		"kept_edits":      testClauseIsAddedAndRemoved,
		"own_histories":   testStatementRunsOnceForEachRecord,
		"own_values":      testParametersKeepTheirValues,
		"own_procedure":   testProcedureCannotCommit,
		"own_refused":     testStatementRefusesARecord,
		"own_renamed":     testStatementNoticesARenamedField,
		"own_offsets":     testStatementIsNotRunAgain,
		"own_grown":       testStatementFollowsAMovedKey,
		"own_update":      testUpdateMergesWithTheStoredRow,
		"own_edits":       testUpdateIsAddedAndRemoved,
		"late_child":      testDeleteWaitsForItsChild,
		"joint_net":       testJointNetChanges,
		"joint_partial":   testJointPartialUpdate,
		"joint_respelled": testJointRespelledKey,
		"joint_recreated": testJointRecreatedTopic,
		"joint_swap":      testJointSwap,
		"joint_parked":    testJointParking,
		"joint_moved":     testJointMovedKey,
		"joint_refused":   testJointRefusal,
		"joint_fenced":    testJointBesideASingleWriter,
		"joint_timeout":   testJointTimeout,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, create(t))
		})
	}
}

func testUpserts(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (a varchar(9), b int, n int, PRIMARY KEY (b, a)) PARTITION BY " +
		db.either("LIST (a); CREATE TABLE rest PARTITION OF t DEFAULT", "KEY (a) PARTITIONS 2"))
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.String, "a", "b"), Batch: 64})
	random, model := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	for range 10 {
		for n := range 100 {
			a, b := random.IntN(12), 1+10*random.IntN(2) // ["1",11] differs from ["11",1]
			if key := fmt.Sprintf(`["%d",%d]`, a, b); random.IntN(3) == 0 {
				d.add(key, "-")
				delete(model, key)
			} else {
				d.add(key, fmt.Sprintf(`{"n":%d}`, n))
				model[key] = fmt.Sprintf("%d|%d|%d", a, b, n)
			}
		}
		d.succeeds()
		var want []string
		for _, row := range model {
			want = append(want, row)
		}
		wantRows(t, db, "SELECT concat_ws('|', a, b, n)"+db.either("", " COLLATE utf8mb4_bin")+" FROM t ORDER BY 1",
			slices.Sorted(slices.Values(want))...)
	}
}

// A key was in partition 0 of 1, then in 1 of 2, and is now in 3 of 4.
func testGrownTopic(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, n int)")
	partition := func(p int32) *driver {
		d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
		d.partition, d.ends = p, []int64{1, 1, 1, 1}
		return d.add("7", fmt.Sprintf(`{"n":%d}`, p))
	}
	newest := partition(3)
	for p := range int32(2) {
		newest.fails(destination.ErrWaiting.Error())
		partition(p).succeeds()
	}
	newest.succeeds()
	wantRows(t, db, "SELECT * FROM t", "7|3")

	restarted := partition(3).add("7", "-")
	restarted.ends[0] = 100
	restarted.succeeds()
	wantRows(t, db, "SELECT * FROM t")
}

func testUnevenGrowth(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY)")
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	restart := func(partitions int) *driver {
		d.at, d.ends = record.Position{}, make([]int64, partitions)
		return d.add(fmt.Sprint(partitions), "{}")
	}
	restart(2).succeeds()
	restart(4).succeeds()
	restart(6).fails("has 6 partitions, expected a multiple of the earlier 4")
	_, statement, _ := strings.Cut(d.try().Error(), "with: ")
	db.Query(statement)
	d.succeeds()
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "2", "4", "6")
}

func testDefaults(t *testing.T, db anyDatabase) {
	db.Query(`CREATE TABLE t (id int PRIMARY KEY, n int, kind varchar(9) DEFAULT 'new', ` +
		`twice int GENERATED ALWAYS AS (2 * n) STORED)`)
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.add("1", `{"n":1,"kind":"a"}`, `{"unknown":null}`).add("2", `{"kind":null}`).add("3", `{"kind":"c"}`).succeeds()
	d.add("3", "-", `{"n":3}`).succeeds()
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "1|NULL|a|NULL", "2|NULL|NULL|NULL", "3|3|new|6")
}

func testLostCommits(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (n int)")
	proxy := db.proxied()
	d := open(t, proxy.URL(), sqltable.Spec{Rejects: rejects})
	d.succeeds()
	proxy.Arm(postgrestest.LoseCommit)
	d.add("", `{"n":1}`).fails("")
	d.succeeds()
	proxy.Arm(postgrestest.LoseCommitResponse)
	d.add("", `{"n":2}`, "bad").fails("")
	if err := d.try(); err != nil { // the driver's cancel request can overtake the COMMIT
		d.succeeds()
	}
	wantRows(t, db, "SELECT n FROM t ORDER BY n; SELECT record_offset FROM rejects", "1", "2", "2")
}

// Three writers create and fill each table at the same time.
func testCompetingWriters(t *testing.T, db anyDatabase) {
	url := db.pooledURL()
	for name, key := range map[string][]schema.Field{"appended": nil, "upserted": fields(schema.Int, "n")} {
		var writers sync.WaitGroup
		for i := range 3 {
			d := open(t, url, sqltable.Spec{
				Table: sqltable.Name{Table: name}, Key: key, Fields: fields(schema.Int, "n"), Create: true,
				Rejects: rejects, Batch: 5 + i,
			})
			for n := range 100 {
				d.add(fmt.Sprint(n), fmt.Sprintf(`{"n":%d}`, n))
			}
			d.add("x", `{"n":"x"}`).add("1000", "-")
			writers.Go(func() {
				for err := d.try(); err != nil; err = d.try() {
					if !errors.Is(err, destination.ErrMoved) {
						t.Error(err)
						return
					}
				}
			})
		}
		writers.Wait()
		wantRows(t, db, "SELECT count(*), count(DISTINCT n) FROM "+name, "100|100")
	}
	wantRows(t, db, "SELECT record_offset FROM rejects", "100", "100")
}

func testLostOffsets(t *testing.T, db anyDatabase) {
	notes := deliveredTopics{}
	start := func() *driver {
		d := open(t, db.URL(), sqltable.Spec{}).add("", `{"n":1}`)
		d.sink.deliveries = notes
		return d
	}
	db.Query("CREATE TABLE t AS SELECT 0 n")
	start().succeeds()
	clear(notes) // as after an upgrade
	start().succeeds()

	db.Query("DROP TABLE weir_offsets")
	d := start()
	d.fails("has delivered the topic before")
	wantRows(t, db, "SELECT * FROM t", "0", "1")

	_, statement, _ := strings.Cut(d.try().Error(), "run: ")
	db.Query("DELETE FROM t WHERE n = 1; " + statement)
	d.succeeds()
	wantRows(t, db, "SELECT * FROM t", "0", "1")
}

func testTwoClusters(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (n int)")
	job := func(several bool) *driver { return open(t, db.URL(), sqltable.Spec{SeveralClusters: several}) }
	const other = "another job or Kafka cluster"

	eu := job(false).from("eu", 1, 1).add("", `{"n":1}`)
	eu.succeeds()
	job(false).from("eu", 2, 2).fails(other)
	us := job(false).from("us", 2, 2)
	us.partition, us.ends = 1, []int64{0, 0}
	us.fails(other)
	us.fails("--accept-loss=out@")
	us.fails(`; if it is a copy, empty the table and run: DELETE FROM ` +
		db.either(`"public"."weir_offsets"`, "`shop"))

	job(true).from("us", 2, 2).add("", `{"n":2}`).succeeds()
	job(false).from("us", 2, 2).add("", `{"n":2}`, `{"n":3}`).succeeds()
	eu.add("", `{"n":4}`).succeeds()
	wantRows(t, db, "SELECT * FROM t", "1", "2", "3", "4")

	// A recreated topic gets the offset of its predecessor, by which the caller notices it.
	reset := job(false).from("eu", 9, 9)
	reset.sink.origin.AcceptsLoss = true
	moved := job(false).from("asia", 8, 8)
	moved.sink.origin.AcceptsLoss = true
	for d, want := range map[*driver]byte{reset: 1, moved: 1, job(true).from("us", 2, 3): 2} {
		at, err := d.writer.Resume(t.Context(), record.Position{Topic: "out", TopicID: d.topicID}, d.ends)
		if err != nil || at.TopicID != (record.TopicID{want}) {
			t.Errorf("the successor of topic %d resumes at %+v, %v", want, at, err)
		}
	}
}

// An appended row has no later change, so it is not parked.
func testMissingParent(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE parent (id int PRIMARY KEY)")
	db.Query("CREATE TABLE t (n int, FOREIGN KEY (n) REFERENCES parent (id))")
	open(t, db.URL(), sqltable.Spec{}).add("1", `{"n":7}`).fails("set " + db.dialect.section + ".rejects")
}

// The right side of row 1 fails while it gives up the value 7, so the correction follows row 2.
func testFormerValue(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, n int UNIQUE)")
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.add("1", `{"n":7}`).add("2", `{"n":7}`).add("1", `{"n":8}`).succeeds()
	wantRows(t, db, "SELECT * FROM t ORDER BY id", "1|8", "2|7")
}

// A failed statement must take the offset and the earlier statements with it.
func testRefusedRecord(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (s varchar(9) UNIQUE)")
	d := open(t, db.URL(), sqltable.Spec{}).add("", `{"s":"HUSH"}`, `{"s":"I"}`, `{"s":"HUSH"}`, `{"s":"J"}`)
	d.fails("HUSH")
	if e, ok := errors.AsType[*destination.Error](d.try()); !ok || !e.Refused {
		t.Fatalf("got %+v, want a refusal", e)
	}
	wantRows(t, db, "SELECT count(*) FROM t; SELECT next_offset FROM weir_offsets", "2", "2")

	rejecting := open(t, db.URL(), sqltable.Spec{Rejects: rejects})
	rejecting.log = d.log
	rejecting.add("\xff", "\x00\xff", "").succeeds()
	wantRows(t, db, "SELECT s FROM t ORDER BY s; SELECT record_offset, length(value) FROM rejects ORDER BY 1",
		"HUSH", "I", "J", "2|12", "4|2", "5|0")
	d.isFenced()
}

func testRetiredOffsets(t *testing.T, db anyDatabase) {
	d := open(t, db.URL(), sqltable.Spec{Create: true, Fields: fields(schema.Int, "n")})
	topic := record.Position{Topic: "out", TopicID: d.topicID}
	wantCursors := func(n int) {
		t.Helper()
		if got, err := d.sink.Cursors(t.Context(), topic); err != nil || got.Count != n || got.Denied != nil {
			t.Fatalf("got %+v, %v; want %d", got, err, n)
		}
	}
	wantCursors(0)
	d.add("", `{"n":1}`).succeeds()
	wantCursors(1)
	if err := d.sink.RemoveCursors(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	wantCursors(0)
	wantRows(t, db, "SELECT n FROM t", "1")
}

func testCopyTakesTheOffsets(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (n int)")
	open(t, db.URL(), sqltable.Spec{}).add("", `{"n":1}`).succeeds()
	name := sqltable.Name{Table: `it's\`}
	db.Query("CREATE TABLE " + db.dialect.quoteTable(name) + " AS SELECT * FROM t")

	d := open(t, db.URL(), sqltable.Spec{Table: name}).add("", `{"n":1}`, `{"n":2}`)
	d.fails("may be a copy")
	statement, _, _ := strings.Cut(strings.Split(d.try().Error(), "run: ")[1], ";")
	db.Query(statement)
	d.succeeds()
	wantRows(t, db, "SELECT n FROM "+db.dialect.quoteTable(name)+" ORDER BY n", "1", "2")
}

func testOddNames(t *testing.T, db anyDatabase) {
	const odd = "`'\"?$1%s\\; --"
	target := sqltable.Spec{
		Table: sqltable.Name{Table: odd}, Rejects: sqltable.Name{Table: odd + "r"}, Create: true,
		Key: fields(schema.String, odd), Fields: fields(schema.Int, "order"),
	}
	first := open(t, db.URL(), target).add(odd, `{"order":1}`).add(odd+"x", "{}", "-")
	first.add("b", fmt.Sprintf("{%q:%q}", odd+"v", odd)).succeeds()

	target.Fields = slices.Concat(target.Fields, fields(schema.String, odd+"v"))
	second := open(t, db.URL(), target)
	second.log = first.log
	second.succeeds()
	(&partitions{drivers: []*driver{second}}).redrives(options{}, report{Written: 1})
	wantRows(t, db, "SELECT * FROM "+db.dialect.quoteTable(target.Table)+" ORDER BY 1", odd+"|1|NULL", "b|NULL|"+odd)
}

func testSwapOfUniqueValues(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, n int UNIQUE)")
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.add("1", `{"n":1}`).add("2", `{"n":2}`).succeeds()
	d.add("1", `{"n":3}`).add("2", `{"n":1}`).add("1", `{"n":2}`).succeeds()
	wantRows(t, db, "SELECT n FROM t ORDER BY id", "2", "1")
	d.addProvisional("1", "out").add("2", `{"n":2}`).add("1", `{"n":1}`).succeeds()
	wantRows(t, db, "SELECT n FROM t ORDER BY id", "1", "2")
}
