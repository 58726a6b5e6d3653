//go:build integration

package sqlsink

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// template takes {name} for a field, and {.name} for a column of the stored row.
func template(text string) (pieces sqltable.Template) {
	for i, part := range strings.Split(strings.ReplaceAll(text, "}", "{"), "{") {
		name, isStored := strings.CutPrefix(part, ".")
		if i%2 == 0 {
			pieces = append(pieces, sqltable.Piece{Text: part})
		} else {
			pieces = append(pieces, sqltable.Piece{Name: name, Stored: isStored})
		}
	}
	return pieces
}

// running returns a target with its own statement, and the fields name and n unless others are given.
func running(text string, others ...schema.Field) sqltable.Spec {
	if others == nil {
		others = slices.Concat(fields(schema.String, "name"), fields(schema.Int, "n"))
	}
	verb, _, _ := strings.Cut(text, " ")
	return sqltable.Spec{Statement: &sqltable.Statement{Text: template(text), Verb: verb}, Fields: others}
}

const (
	createBalances = "CREATE TABLE t (name varchar(9) PRIMARY KEY, n bigint NOT NULL); " +
		"INSERT INTO t VALUES ('a', 0), ('b', 0), ('c', 0)"
	addToBalance = "UPDATE t SET n = n + {n} WHERE name = {name}"
)

// The balance is a hash of the records, which changes if one is lost, repeated or out of order.
func testStatementRunsOnceForEachRecord(t *testing.T, db anyDatabase) {
	db.Query(createBalances)
	proxy, random := db.proxied(), rand.New(rand.NewPCG(1, 5))
	target := running("UPDATE t SET n = mod(n * 31 + {n}, 1000003) WHERE name = {name}")
	target.Batch = 700
	d := open(t, proxy.URL(), target)
	d.succeeds()

	model := map[string]int{}
	for round := range 12 {
		for range 1 + random.IntN(20) + round/11*1500 {
			name, n := string("abcx"[random.IntN(4)]), random.IntN(1000)
			d.add(name, fmt.Sprintf(`{"name":%q,"n":%d,"unused":1}`, name, n))
			model[name] = (model[name]*31 + n) % 1000003
		}
		writeThroughFault(d.add("a", "-"), proxy, round%4)
		wantRows(t, db, "SELECT n FROM t ORDER BY name",
			fmt.Sprint(model["a"]), fmt.Sprint(model["b"]), fmt.Sprint(model["c"]))
	}
}

func testParametersKeepTheirValues(t *testing.T, db anyDatabase) {
	const hostile = `'); DROP TABLE t; -- \' "é" ? $1 :n`
	typed := func(name string, kind schema.Kind, precision, scale int) schema.Field {
		return schema.Field{Name: name, Type: &schema.Type{Kind: kind, Precision: precision, Scale: scale}}
	}
	known := []schema.Field{
		typed("text", schema.String, 0, 0), typed("money", schema.Decimal, 30, 2), typed("big", schema.Int, 0, 0),
		typed("days", schema.Int, Int32Digits, 0), typed("flag", schema.Bool, 0, 0), typed("ratio", schema.Float, 0, 0),
		typed("raw", schema.Bytes, 0, 0), typed("at", schema.Timestamp, 0, 6), typed("local", schema.LocalTimestamp, 0, 3),
		typed("day", schema.Date, 0, 0), typed("id", schema.String, 0, 0), typed("list", schema.Any, 0, 0),
		typed("absent", schema.String, 0, 0),
	}
	cases := []struct{ column, value, want string }{
		{"varchar(99)", "{text}", hostile},
		{"decimal(30,3)", "{money} / 2 + 0.01", "6172839450617283945.510"},
		{"bigint", "{big} - 1", "9223372036854775806"},
		{"text", db.either("(DATE '2026-01-01' + {days})::text", "adddate('2026-01-01', {days})"), "2026-01-04"},
		{"int", "CASE WHEN {flag} AND {big} > {days} THEN 1 END", "1"},
		{"double precision", "{ratio}", "0.30000000000000004"},
		{"text", db.either("encode({raw}, 'hex')", "lower(hex({raw}))"), "00ff"},
		{"text", "CASE WHEN {at} > {local} THEN " + db.either("to_char({at}, 'HH24:MI:SS.US')", "time({at})") + " END",
			"11:45:00.123456"},
		{"date", "{day}", "2026-01-31"},
		{db.either("uuid", "char(36)"), "{id}", "00000000-0000-0000-0000-000000000007"},
		{db.either("int[]", "text"), "{list}", db.either("{1,2}", "[1,2]")},
		{"text", db.either(`coalesce({absent}, 'a "b"')`, `coalesce({absent}, "a ""b""")`), `a "b"`},
	}
	var columns, values, queries, want []string
	for i, c := range cases {
		columns, values = append(columns, fmt.Sprint("c", i, " ", c.column)), append(values, c.value)
		queries, want = append(queries, fmt.Sprint("SELECT c", i, " FROM t")), append(want, c.want)
	}
	db.Query("CREATE TABLE t (" + strings.Join(columns, ", ") + ")" +
		db.either("; ALTER DATABASE own_values SET timezone = 'Asia/Tokyo'", " CHARACTER SET utf8mb4"))

	url := db.URL()
	open(t, url, running("INSERT INTO t VALUES ("+strings.Join(values, ", ")+")", known...)).add("", fmt.Sprintf(
		`{"text":%q,"money":12345678901234567891.00,"big":9223372036854775807,"days":3,"flag":true,`+
			`"ratio":0.30000000000000004,"raw":"AP8=","at":"2026-01-31T13:45:00.123456+02:00","local":"2026-01-31T11:44:00",`+
			`"day":"2026-01-31","id":"00000000-0000-0000-0000-000000000007","list":[1,2]}`, hostile)).succeeds()
	wantRows(t, db, strings.Join(queries, "; "), want...)

	open(t, url, running("UPDATE t SET nothing = {n}")).fails("check the sink's statement")
	if db.dialect == pgDialect { // the test follows the advice
		open(t, url, running("DELETE FROM t WHERE {name} IS NULL")).fails("write CAST(:NAME AS TYPE)")
		cast := open(t, url, running("DELETE FROM t WHERE CAST({name} AS text) IS NULL")).add("", "{}", "{}")
		cast.succeeds()
		wantRows(t, db, "SELECT c0 FROM t")
	}
}

func testProcedureCannotCommit(t *testing.T, db anyDatabase) {
	db.Query(createBalances)
	define := func(end string) {
		body := "UPDATE t SET n = n + amount WHERE name = who; " + end
		db.Query("DROP PROCEDURE IF EXISTS pay")
		db.Query(db.either("CREATE PROCEDURE pay(who text, amount bigint) LANGUAGE plpgsql AS 'BEGIN "+body+" END'",
			"CREATE PROCEDURE pay(who varchar(9), amount bigint) BEGIN "+body+" SELECT amount; END"))
	}
	define("COMMIT;")
	d := open(t, db.URL(), running("CALL pay({name}, {n})")).add("a", `{"name":"a","n":1}`, `{"name":"a","n":2}`)
	d.fails(db.either("2D000", "remove its START TRANSACTION"))
	wantRows(t, db, "SELECT sum(n) FROM t; SELECT max(next_offset) FROM weir_offsets", "0", "0")

	define("")
	d.succeeds()
	d.restart().succeeds()
	wantRows(t, db, "SELECT sum(n) FROM t", "3")
}

func testStatementRefusesARecord(t *testing.T, db anyDatabase) {
	db.Query(createBalances)
	target := running(addToBalance)
	blocked := open(t, db.URL(), target).add("a", `{"name":"a","n":1}`, `{"name":"a","n":null}`, `{"name":"a","n":2}`)
	blocked.fails("to skip the record")
	wantRows(t, db, "SELECT sum(n) FROM t", "1")

	target.Rejects = rejects
	d := open(t, db.URL(), target)
	d.log = blocked.log
	d.succeeds()
	wantRows(t, db, "SELECT sum(n) FROM t; SELECT record_offset FROM rejects", "3", "1")

	target = running("UPDATE t SET n = n + coalesce({n}, 100) WHERE name = {name}")
	target.Rejects = rejects
	fixed := open(t, db.URL(), target)
	fixed.log = d.log
	fixed.succeeds()
	all := &partitions{drivers: []*driver{fixed}}
	all.redrives(options{}, report{Unverified: 1})
	all.redrives(options{Overwrite: true}, report{Written: 1})
	all.redrives(options{Overwrite: true}, report{})
	wantRows(t, db, "SELECT sum(n) FROM t", "103")
}

func testStatementNoticesARenamedField(t *testing.T, db anyDatabase) {
	db.Query(createBalances)
	d := open(t, db.URL(), running("UPDATE t SET n = n + coalesce({n}, 10) WHERE name = {name}"))
	d.add("a", `{"name":"a"}`, `{"name":"a","n":1,"removed":5}`).succeeds()
	d.add("a", `{"name":"a","amount":5}`).fails("older than an edit")

	former := open(t, db.URL(), running("UPDATE t SET n = n + {amount} WHERE name = {name}",
		slices.Concat(fields(schema.String, "name"), fields(schema.Int, "amount"))...))
	former.log = d.log
	former.succeeds()
	d.restart().succeeds()
	wantRows(t, db, "SELECT sum(n) FROM t", "16")
}

// The table of the offsets stays empty, and the effects are in another.
func testStatementIsNotRunAgain(t *testing.T, db anyDatabase) {
	db.Query(createBalances + "; CREATE TABLE first (n int); CREATE TABLE second (n int)")
	notes, payments := deliveredTopics{}, []string{`{"name":"a","n":1}`}
	start := func(table string) *driver {
		target := running(addToBalance)
		target.Table.Table = table
		d := open(t, db.URL(), target).add("a", payments...)
		d.sink.deliveries = notes
		return d
	}
	followAdvice := func(d *driver, words, wantSum string) {
		t.Helper()
		d.fails(words)
		_, advice, _ := strings.Cut(d.try().Error(), words)
		statements, _, _ := strings.Cut(advice, "; to ")
		db.Query(statements)
		d.succeeds()
		wantRows(t, db, "SELECT sum(n) FROM t", wantSum)
	}

	start("first").succeeds()
	payments = append(payments, `{"name":"a","n":10}`)
	followAdvice(start("second"), "has stopped, run: ", "11")
	followAdvice(start("first"), "has stopped, run: ", "11") // as after a rollback
	if db.dialect == pgDialect {
		db.Query("DROP TABLE first; CREATE TABLE first (n int)")
		followAdvice(start("first"), "keep the offsets with: ", "11")
	}
	db.Query("DROP TABLE weir_offsets")
	followAdvice(start("first"), "to apply them all, run: ", "22")
}

func testStatementFollowsAMovedKey(t *testing.T, db anyDatabase) {
	db.Query(createBalances)
	partition := func(p int32) *driver {
		target := running("UPDATE t SET n = {n} WHERE name = 'a'")
		target.Statement.InKeyOrder = true
		d := open(t, db.URL(), target)
		d.partition, d.ends = p, []int64{1, 1}
		return d.add("a", fmt.Sprintf(`{"n":%d}`, p+1))
	}
	newer := partition(1)
	newer.fails(destination.ErrWaiting.Error())
	partition(0).succeeds()
	newer.succeeds()
	wantRows(t, db, "SELECT sum(n) FROM t", "2")
}

// updating returns a target that adds n to a row if that is open and the version is higher.
func updating() sqltable.Spec {
	return sqltable.Spec{
		Key: fields(schema.String, "name"), Fields: fields(schema.Int, "n", "Version"),
		Update: &sqltable.Update{
			Set: []sqltable.Assignment{
				{Column: "Version", Value: template("{Version}")}, {Column: "n", Value: template("{.n} + coalesce({n}, 0)")},
				{Column: "updates", Value: template("{.updates} + 1")},
			},
			If: template("{Version} > {.Version} AND {.updates} < 5"),
		},
	}
}

const createVersions = "CREATE TABLE t (name varchar(9) PRIMARY KEY, n int, version int, updates int DEFAULT 0)"

func testUpdateMergesWithTheStoredRow(t *testing.T, db anyDatabase) {
	db.Query(createVersions)
	type row struct{ n, version, updates int }
	d, random, model := open(t, db.URL(), updating()), rand.New(rand.NewPCG(1, 6)), map[string]row{}
	for round := range 10 {
		for range 60 {
			name, n, version := fmt.Sprint("k", random.IntN(30)), random.IntN(100), random.IntN(50)+5*round
			d.add(name, fmt.Sprintf(`{"n":%d,"Version":%d}`, n, version))
			if stored, exists := model[name]; !exists {
				model[name] = row{n, version, 0}
			} else if version > stored.version && stored.updates < 5 {
				model[name] = row{stored.n + n, version, stored.updates + 1}
			}
		}
		d.add("k0", "-").restart().succeeds()

		var want []string
		for name, r := range model {
			want = append(want, fmt.Sprint(name, "|", r.n, "|", r.version, "|", r.updates))
		}
		slices.Sort(want)
		if got := slices.Sorted(slices.Values(db.Query("SELECT * FROM t"))); !slices.Equal(got, want) {
			t.Fatalf("round %d: got %q, want %q", round, got, want)
		}
	}
}

func testUpdateIsAddedAndRemoved(t *testing.T, db anyDatabase) {
	db.Query(createVersions + "; CREATE UNIQUE INDEX one_version ON t (version)")
	upserting := updating()
	upserting.Update = nil
	before := open(t, db.URL(), upserting).add("a", `{"n":1,"Version":1}`).add("b", `{"n":1,"Version":1}`)
	before.succeeds()

	added := open(t, db.URL(), updating())
	added.log = before.log
	added.fails("run the former sink")
	before.add("a", `{"n":1,"Version":2}`).succeeds()
	added.log = before.log
	added.add("a", `{"n":5,"Version":3}`).succeeds()
	added.add("c", `{"n":5,"Version":3}`).fails("to skip the record") // it must not update the row of a

	removed := open(t, db.URL(), upserting)
	removed.log = added.log
	removed.fails("DO UPDATE or the sink's statement")
	wantRows(t, db, "SELECT name, n FROM t ORDER BY 1", "a|6", "b|1")
}
