//go:build integration

package sqlsink

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/tests/postgrestest"
)

type database = postgrestest.Database

func TestWritersOnPostgreSQL(t *testing.T) {
	server := postgrestest.Start(t)
	runAcceptance(t, func(t *testing.T) anyDatabase {
		db := server.Create(t)
		return anyDatabase{
			db, pgDialect, func() string { return db.Pooled().URL() }, func() proxy { return db.Proxied() },
		}
	})
	for name, test := range map[string]func(*testing.T, database){
		"values": testValues, "create": testCreate, "checks": testChecks,
		"blocking": testBlocking, "rejects": testRejects, "stalled": testStalledWriter,
		"checkpoints":    testWholeCheckpoints,
		"stalled_pooled": func(t *testing.T, db database) { testStalledWriter(t, db.Pooled()) },
		"replaced":       testReplacedTable, "password": testPassword,
		"deadlock": testDeadlock, "copied": testCopiedTable, "kept_unusual": testKeptByUnusualIndexes,
		"restoring": testRestoreGetsItsLocks, "slow": testSlowTable, "bystander": testOtherSessionsSurvive,
		"in_order": testChangesApplyInOrder, "moved": testMovedTable,
		"cascade": testCascadeSparesMovedRows, "released": testReleasedOffsets,
		"whole_keys": testWholeKeys, "no_partition": testMissingPartition,
		"provisional": testProvisionalTombstones, "warnings": testWarningsOfDeletes,
		"respelled": testRespelledKeys, "standard_keys": testStandardKeys, "loose_keys": testLooseKeysAndConstraints,
		"bad_rows": testBadRows, "bad_tables": testBadTables, "columns": testSpecialColumns,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, server.Create(t))
		})
	}
}

// The batch ends inside the second checkpoint, first by its records and then by its bytes.
func testWholeCheckpoints(t *testing.T, db database) {
	for batch, size := range map[int]int{4: 1, 100: maxBatchBytes / 4} {
		name := fmt.Sprint("t", batch)
		db.Query("CREATE TABLE " + name + " (v text)")
		d := open(t, db.URL(), sqltable.Spec{Table: sqltable.Name{Table: name}, Batch: batch})
		for range 7 {
			d.add("", fmt.Sprintf(`{"v":%q}`, strings.Repeat("x", size)))
		}

		d.starts = []int64{0, 2, 5}
		d.succeeds()
		wantRows(t, db, "SELECT count(*) FROM "+name+" GROUP BY xmin::text::bigint ORDER BY xmin::text::bigint",
			"2", "3", "2")
	}
}

// Each value goes through COPY and through an upsert.
func testValues(t *testing.T, db database) {
	const refused = "refused"
	cases := []struct{ column, value, want string }{
		{"bigint", "9223372036854775807", "9223372036854775807"},
		{"bigint", "10.00", "10"},
		{"bigint", "1.5", refused},
		{"smallint", "32768", refused},
		{"numeric", "12345678901234567890.123456789012345678900", "12345678901234567890.123456789012345678900"},
		{"numeric(5,2)", "1.500", "1.50"},
		{"numeric(5,2)", "1.505", refused},
		{"numeric(5,2)[]", "[1.505]", refused},
		{"cents", `"1.505"`, refused},
		{"cents[]", "[1.5]", "{1.50}"},
		{"float8", "0.30000000000000004", "0.30000000000000004"},
		{"float8", `"-Infinity"`, "-Infinity"},
		{"boolean", "true", "t"},
		{"text", `"é\t\r\n\\.\n\\N'); --\ud83d\ude00"`, "é\t\r\n\\.\n\\N'); --😀"},
		{"text", `""`, ""},
		{"text", "null", "NULL"},
		{"text", `"a\u0000"`, refused},
		{"text", "\"\xff\"", refused},
		{"char(3)", `"abc"`, "abc"},
		{"varchar(3)", `"abcd"`, refused},
		{"varchar(3)[]", `["abcd"]`, refused},
		{"code", `"abcd"`, refused},
		{"code[]", `["abcd"]`, refused},
		{"mood", `"good"`, "good"},
		{"bytea", `"AP8="`, `\x00ff`},
		{"bytea", `"!"`, refused},
		{"timestamptz", `"2026-01-31T13:45:00.123456000+02:00"`, "2026-01-31 11:45:00.123456+00"},
		{"timestamptz", `"2026-01-31T13:45:00"`, "2026-01-31 13:45:00+00"},
		{"timestamptz", "1001", "1970-01-01 00:00:01.001+00"},
		{"timestamptz", `"-infinity"`, "-infinity"},
		{"timestamptz", `"2026-01-31T13:45:00.1234567Z"`, "2026-01-31 13:45:00.123457+00"},
		{"timestamptz", `"now"`, refused},
		{"timestamptz", `"20260131"`, refused},
		{"timestamptz(0)", "1001", "1970-01-01 00:00:01+00"},
		{"timestamp", `"2026-01-31T13:45:00+02:00"`, "2026-01-31 11:45:00"},
		{"date", `"2026-01-31"`, "2026-01-31"},
		{"date", `"2026-01-31T13:45:00Z"`, refused},
		{"time(0)", `"13:45:00.5"`, "13:45:01"},
		{"text[]", `["a,\"\\}", null, "NULL", ""]`, `{"a,\"\\}",NULL,"NULL",""}`},
		{"int[]", "[[1,2],[3,4]]", "{{1,2},{3,4}}"},
		{"int[]", "[]", "{}"},
		{"int[]", "[[1],[2,3]]", refused},
		{"int[]", "[[1],[[2]]]", refused},
		{"jsonb[]", `[[1],"a"]`, `{[1],"\"a\""}`},
		{"jsonb", `{"a":[0.10000000000000000001,"\n"]}`, `{"a": [0.10000000000000000001, "\n"]}`},
		{"jsonb", `"{\"a\":1}"`, `{"a": 1}`},
		{"jsonb", `"{a"`, `"{a"`},
		{"jsonb", `"7"`, `"7"`},
		{"jsonb[]", `[" [1]"]`, `{[1]}`},
		{"jsonb", `"\u0000"`, refused},
	}
	db.Query(`CREATE DOMAIN cents numeric(9,2); CREATE DOMAIN code varchar(3); CREATE TYPE mood AS ENUM ('good');
		ALTER DATABASE "values" SET timezone = 'Pacific/Honolulu'`)
	for name, key := range map[string][]schema.Field{"appended": nil, "upserted": fields(schema.Int, "id")} {
		d := open(t, db.URL(), sqltable.Spec{Table: sqltable.Name{Table: name}, Key: key, Rejects: rejects})
		var columns, queries string
		for i, c := range cases {
			columns += fmt.Sprintf(", c%d %s", i, c.column)
			queries += fmt.Sprintf("SELECT c%[1]d FROM %[2]s WHERE id = %[1]d; "+
				"SELECT 'refused' FROM rejects WHERE table_name = '%[2]s' AND record_offset = %[1]d;", i, name)
			d.add(fmt.Sprint(i), fmt.Sprintf(`{"id":%d,"c%d":%s}`, i, i, c.value))
		}
		db.Query("CREATE TABLE " + name + " (id int PRIMARY KEY" + columns + ")")
		d.succeeds()
		got := db.Query(queries)
		if len(got) != len(cases) {
			t.Fatalf("%d records gave %q", len(cases), got)
		}
		for i, c := range cases {
			if got[i] != c.want {
				t.Errorf("%s %q: got %q", name, c, got[i])
			}
		}
	}
}

func testCreate(t *testing.T, db database) {
	db.Query(`CREATE SCHEMA "My shop"`)
	target := sqltable.Spec{
		Table: sqltable.Name{Schema: "My shop", Table: `it's "100%s"; --`}, Create: true,
		Key: fields(schema.Int, "order"), Fields: fields(schema.Decimal, `a"$1`),
	}
	first := open(t, db.URL(), target).add("1", `{"a\"$1":1.50}`)
	first.succeeds()
	target.Fields = slices.Concat(target.Fields, fields(schema.Record, "batch"), []schema.Field{
		{Name: "times", Type: &schema.Type{Kind: schema.List, Element: &schema.Type{Kind: schema.Timestamp, Scale: 6}}},
		{Name: "nanos", Type: &schema.Type{Kind: schema.Timestamp, Scale: 9}},
	})
	second := open(t, db.URL(), target)
	second.log = first.log
	second.add("2", `{"batch":{}}`).succeeds()
	wantRows(t, db, "SELECT * FROM "+target.Table.String(), "1|1.50|NULL|NULL|NULL", "2|NULL|{}|NULL|NULL")
	wantRows(t, db,
		"SELECT udt_name FROM information_schema.columns WHERE table_name LIKE 'it%' ORDER BY ordinal_position",
		"int8", "numeric", "jsonb", "_timestamptz", "text")
}

func testChecks(t *testing.T, db database) {
	for definition, want := range map[string]string{
		"":                                    "does not exist; create it",
		"CREATE TABLE t (id int PRIMARY KEY)": `no writable column "n": add it as bigint`,
		"CREATE TABLE t (id int, n int)":      `no primary key or unique index on exactly ("id")`,
		"CREATE TABLE t (id int, n bool)":     `column "n" is boolean`,
		"CREATE TABLE t (id int, n int, m int NOT NULL)":                      `column "m" is NOT NULL`,
		"CREATE UNLOGGED TABLE t (id int, n int)":                             "can lose rows",
		"CREATE TABLE t (id int UNIQUE, n int); CREATE TABLE rejects (a int)": "check the table of rejects",
	} {
		db.Query("DROP TABLE IF EXISTS t, rejects; " + definition)
		open(t, db.URL(), sqltable.Spec{
			Key: fields(schema.Int, "id"), Fields: fields(schema.Int, "n"), Rejects: rejects,
		}).fails(want)
	}
}

func testBlocking(t *testing.T, db database) {
	db.Query("CREATE TABLE t (s text CONSTRAINT short CHECK (length(s) < 2))")
	d := open(t, db.URL(), sqltable.Spec{})
	d.add("", `{"s":"a"}`, "-", `{"s":"b"}`, `{"s":"HUSH"}`, `{"s":"c","HUSH":1}`, `{"s":"\u0000"}`, `{"s":"d"}`)
	d.fails(`violates check constraint "short"`)
	if e, ok := errors.AsType[*destination.Error](d.try()); !ok || !e.Refused || d.at.Offset != 3 {
		t.Fatalf("at offset %d: %+v", d.at.Offset, e)
	}
	db.Query("ALTER TABLE t DROP CONSTRAINT short")
	d.fails("no writable column")
	db.Query(`ALTER TABLE t ADD "HUSH" int`)
	d.fails("NUL")
	db.Query("UPDATE weir_offsets SET next_offset = 6 WHERE next_offset = 5")
	d.isFenced()
	d.succeeds()
	wantRows(t, db, "SELECT s FROM t ORDER BY s", "HUSH", "a", "b", "c", "d")
}

func testRejects(t *testing.T, db database) {
	db.Query("CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
	d := open(t, db.URL(), sqltable.Spec{Rejects: rejects})
	d.add("k", `{"n":1}`, "\x00\xff", `{"n":2}`, `{"n":1}`, "", `{"n":3}`).succeeds()
	wantRows(t, db, "SELECT record_offset, encode(value, 'escape'), left(error, 33) FROM rejects ORDER BY 1",
		`1|\000\377|the value is not a JSON object`, `3|{"n":1}|PostgreSQL reports SQLSTATE 23505`,
		`4||the value is not a JSON object`)

	db.Query("ALTER TABLE t ADD m int")
	d.add("k", `{"n":4,"m":1}`).succeeds()
	db.Query("ALTER TABLE rejects ADD CHECK (false) NOT VALID")
	d.add("k", `{"n":5}`, "HUSH").fails("write the table of rejects")
	wantRows(t, db, "SELECT n FROM t ORDER BY n; SELECT next_offset FROM weir_offsets", "1", "2", "3", "4", "7")
}

func testStalledWriter(t *testing.T, db database) {
	db.Query("CREATE TABLE t (n int)")
	proxy := db.Proxied()
	old := open(t, proxy.URL(), sqltable.Spec{Timeout: time.Hour}).add("", `{"n":1}`)
	awaitStall, ended := proxy.Arm(postgrestest.StallCopy), make(chan error, 1)
	go func() { ended <- old.try() }()
	awaitStall()
	next := open(t, db.URL(), sqltable.Spec{Timeout: 2 * time.Second}).add("", `{"n":1}`, `{"n":2}`)
	next.succeedsInTime()
	if <-ended == nil {
		t.Error("the stalled writer has committed")
	}
	old.isFenced()
	wantRows(t, db, "SELECT n FROM t ORDER BY n", "1", "2")
}

// An administrator uses the URL of the job, and leaves a change of an offset uncommitted.
func testOtherSessionsSurvive(t *testing.T, db database) {
	db.Query("CREATE TABLE t (n int)")
	pooled := db.Pooled()
	open(t, pooled.URL(), sqltable.Spec{}).add("", `{"n":1}`).succeeds()
	other := pooled.Connect()
	if err := other.Exec(t.Context(), "BEGIN; SET application_name = weir; UPDATE weir_offsets SET next_offset = 2").
		Close(); err != nil {
		t.Fatal(err)
	}
	db.Await(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND backend_xid IS NOT NULL
		AND xact_start < clock_timestamp() - interval '2s'`, "1")
	d := open(t, pooled.URL(), sqltable.Spec{Timeout: 2 * time.Second}).add("", `{"n":1}`, `{"n":2}`)
	for began := time.Now(); sqlState(d.try()) != lockNotAvailable; {
		if time.Since(began) > time.Minute {
			t.Fatal("the writer does not wait for the lock")
		}
	}
	if err := other.Exec(t.Context(), "COMMIT").Close(); err != nil {
		t.Errorf("the writer has ended another session: %v", err)
	}
}

// A deadlock is no property of a row, so it must not reject one.
func testDeadlock(t *testing.T, db database) {
	db.Query(`CREATE TABLE t (n int); CREATE SEQUENCE tries;
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('tries') = 1 THEN RAISE deadlock_detected; ELSIF NEW.n = 2 THEN RAISE 'not two'; END IF;
			RETURN NEW;
		END $$;
		CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()`)
	d := open(t, db.URL(), sqltable.Spec{Rejects: rejects})
	d.add("", `{"n":1}`).fails(destination.ErrWaiting.Error() + ": PostgreSQL reports SQLSTATE 40P01")
	d.add("", `{"n":2}`).succeeds()
	wantRows(t, db, "SELECT n FROM t; SELECT error FROM rejects", "1", "PostgreSQL reports SQLSTATE P0001: not two")

	// Deadlocks that do not end are a failure.
	db.Query("ALTER SEQUENCE tries MAXVALUE 2 INCREMENT 2 CYCLE RESTART")
	d.add("", `{"n":3}`)
	for range maxQuietDeadlocks {
		d.fails(destination.ErrWaiting.Error())
	}
	if err := d.try(); errors.Is(err, destination.ErrWaiting) || sqlState(err) != deadlockDetected {
		t.Errorf("got %v, want a deadlock", err)
	}
}

func testRestoreGetsItsLocks(t *testing.T, db database) {
	db.Query("CREATE TABLE t (n int)")
	d, restore, ended := open(t, db.URL(), sqltable.Spec{}), db.Connect(), make(chan error, 1)
	d.succeeds()
	run := func(sql string) {
		if err := restore.Exec(t.Context(), sql).Close(); err != nil {
			t.Error(err)
		}
	}
	run("BEGIN; LOCK weir_offsets")
	go func() { ended <- d.add("", `{"n":1}`).try() }()
	db.Await("SELECT count(*) FROM pg_locks WHERE relation = 'weir_offsets'::regclass AND NOT granted", "1")
	run("LOCK t NOWAIT; COMMIT")
	<-ended //nolint:errcheck // the next try must succeed, whether this one did or not
	d.succeeds()
	wantRows(t, db, "TABLE t", "1")
}

// The trigger makes each statement with more than two rows time out.
func testSlowTable(t *testing.T, db database) {
	db.Query(`CREATE TABLE t (n int);
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF (SELECT count(*) FROM added) > 2 THEN RAISE query_canceled; END IF;
			RETURN NULL;
		END $$;
		CREATE TRIGGER f AFTER INSERT ON t REFERENCING NEW TABLE added EXECUTE FUNCTION f()`)
	d := open(t, db.URL(), sqltable.Spec{}).add("", slices.Repeat([]string{`{"n":1}`}, 4)...)
	d.fails(queryCanceled)
	d.succeeds()
	wantRows(t, db, "SELECT count(*) FROM t", "4")
}

func testReplacedTable(t *testing.T, db database) {
	db.Query("CREATE TABLE t (n int)")
	d := open(t, db.URL(), sqltable.Spec{}).add("", `{"n":1}`)
	d.succeeds()
	db.Query("DROP TABLE t; CREATE TABLE t (n int)")
	d.add("", `{"n":2}`).isFenced()
	d.succeeds()

	followAdvice := func(d *driver) {
		d.fails("replaced or renamed")
		_, statement, _ := strings.Cut(d.try().Error(), "with: ")
		db.Query(statement)
		d.succeeds()
	}
	db.Query("CREATE TABLE copied AS TABLE t; DROP TABLE t; ALTER TABLE copied RENAME TO t")
	d.add("", `{"n":3}`).fails("")
	followAdvice(d)
	db.Query("ALTER TABLE t RENAME TO u")
	renamed := open(t, db.URL(), sqltable.Spec{Table: sqltable.Name{Table: "u"}})
	renamed.log = d.log
	followAdvice(renamed)
	wantRows(t, db, "SELECT n FROM u ORDER BY n", "1", "2", "3")
}

// The user has only the privileges that the manual lists.
func testPassword(t *testing.T, db database) {
	db.Query(`CREATE TABLE t (n int); CREATE TABLE weir_offsets (` + pgOffsetsColumns + `);
		ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY everyone ON t USING (true);
		CREATE USER writer PASSWORD 'HUSH@'; GRANT INSERT ON t TO writer;
		GRANT SELECT, INSERT, UPDATE, DELETE ON weir_offsets TO writer`)
	url, file := db.URLFor("writer:HUSH%40"), filepath.Join(t.TempDir(), "pgpass")
	open(t, url+"&port=HUSH", sqltable.Spec{}).fails("postgres.url is invalid")
	open(t, url+"&sslmode=verify-ca&sslrootcert="+file, sqltable.Spec{}).fails(file)
	open(t, db.URLFor("writer:HUSH"), sqltable.Spec{}).fails("28P01")
	open(t, url, sqltable.Spec{}).add("", `{"n":1}`).succeeds()

	d := open(t, db.URLFor("writer")+"&passfile="+file, sqltable.Spec{}).add("", `{"n":1}`, `{"n":2}`)
	d.fails("28P01")
	if err := os.WriteFile(file, []byte("*:*:*:writer:HUSH@\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d.succeeds()
	wantRows(t, db, "SELECT n FROM t ORDER BY n", "1", "2")
}
