package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/topology"
)

const (
	insertAll    = "INSERT INTO db SELECT s, n FROM t"
	addToRow     = insertAll + " ON CONFLICT (s) DO UPDATE SET n = db.n + EXCLUDED.n"
	ownStatement = ", 'weir.statement' = 'UPDATE names SET n = n + :N WHERE s = :s'"
)

func parseConflict(key, options, inserts string, inMySQL bool) (*Config, error) {
	script := fmt.Sprintf(conflictScript, key, options, inserts)
	if inMySQL {
		script = strings.Replace(script, "postgres://", "mysql://u@", 1)
	}
	return Parse("job.sql", []byte(script), nil)
}

func TestTheDatabaseGetsEachRowForTheUsersSQL(t *testing.T) {
	for _, c := range []struct{ key, options, inserts string }{
		{primary, "", addToRow},
		{primary, "", addToRow + ";" + addToRow},
		{primary, ", 'sink.buffer-flush.max-rows' = '100'", addToRow},
		{primary, ", 'weir.postgres.create' = 'true'", addToRow},
		{"", ownStatement, insertAll},
		{primary, ownStatement + ", 'sink.buffer-flush.max-rows' = '100'", insertAll},
		{primary, ownStatement, "INSERT INTO db SELECT s, SUM(n) FROM t GROUP BY s, TUMBLE(ts, INTERVAL '1' DAY)"},
	} {
		conf, err := parseConflict(c.key, c.options, c.inserts, false)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		sink := &conf.Graph.Sinks[0]
		target := topology.DestinationOf(sink)
		if !target.Table.RunsStatement() || target.Keyed || target.AppendsTo == "" || sink.Encoding.NetChanges ||
			topology.UseOf(conf.Graph, sink.Topic).Upserts || target.Table.NeedsKeyOrder() != (c.key != "") {
			t.Errorf("%+v: the destination is %+v", c, target)
		}
	}
}

func TestDoUpdateIsWrittenInTheDialectOfTheDatabase(t *testing.T) {
	const clause = insertAll + ` ON CONFLICT DO UPDATE SET
		N = CASE WHEN excluded.n BETWEEN -1 AND 2.50 THEN -n ELSE GREATEST(db.n, EXCLUDED.N) END,
		note = note || 'it''s \ ${HOME} :s' || db.n, seen = CURRENT_TIMESTAMP
		WHERE EXCLUDED.s IS DISTINCT FROM note AND n NOT IN (1, 2) OR seen IS NULL`
	const (
		n         = "n = CASE WHEN (new.n BETWEEN -1 AND 2.50) THEN (- old.n) ELSE GREATEST(old.n, new.n) END"
		condition = " AND (NOT (old.n IN (1, 2)))) OR (old.seen IS NULL))"
	)
	for inMySQL, want := range map[bool][]string{
		false: {
			n, `note = ((old.note || E'it''s \\ ${HOME} :s') || old.n)`, "seen = CURRENT_TIMESTAMP(6)",
			"(((new.s IS DISTINCT FROM old.note)" + condition,
		},
		true: {
			`note = CONCAT(CONCAT(old.note, 'it''s \\ ${HOME} :s'), old.n)`, n, "seen = CURRENT_TIMESTAMP(6)",
			"(((NOT (new.s <=> old.note))" + condition,
		},
	} {
		conf, err := parseConflict(primary, "", clause, inMySQL)
		if err != nil {
			t.Fatal(err)
		}
		write := func(p sqltable.Piece) string { return map[bool]string{false: "new.", true: "old."}[p.Stored] + p.Name }
		update := topology.DestinationOf(&conf.Graph.Sinks[0]).Table.Update
		var got []string
		for _, a := range update.Set {
			got = append(got, a.Column+" = "+a.Value.Render(write))
		}
		got = append(got, update.If.Render(write))
		if !slices.Equal(got, want) {
			t.Errorf("got\n%q, want\n%q", got, want)
		}
	}
}

func TestMistakesInTheUsersSQL(t *testing.T) {
	const (
		sums   = "INSERT INTO db SELECT s, SUM(n) FROM t GROUP BY s"
		update = insertAll + " ON CONFLICT DO UPDATE SET "
	)
	statement := func(text string) string { return ", 'weir.statement' = '" + text + "'" }
	for _, c := range []struct{ key, options, inserts, want string }{
		{primary, "", sums + " ON CONFLICT DO UPDATE SET n = 1", "cannot take back"},
		{primary, ownStatement, sums, "cannot take back"},
		{"", ownStatement, "INSERT INTO db SELECT DISTINCT s, n FROM t", "cannot take back"},
		{"", "", addToRow, "needs a PRIMARY KEY"},
		{primary, "", "INSERT INTO t SELECT * FROM t ON CONFLICT DO UPDATE SET n = 1", "needs the existing row"},
		{primary, "", insertAll + " ON CONFLICT (n) DO UPDATE SET n = 1", "must list the PRIMARY KEY of db, which is (s)"},
		{primary, "", insertAll + " ON CONFLICT (s) DO NOTHING", "only DO UPDATE takes a list"},
		{primary, "", update + "s = 'a'", "DO UPDATE cannot change"},
		{primary, "", update + "n = 1, N = 2", "is set twice"},
		{primary, "", update + "n = EXCLUDED.m", "unknown column m"},
		{primary, "", update + "n = t.n", "knows only the new row"},
		{primary, "", update + "n = n / 2", "/ in DO UPDATE is not supported"},
		{primary, "", update + "n = (SELECT 1)", "this expression in DO UPDATE"},
		{primary, "", update + "a = b, b = a", "need each other's old values"},
		{primary, "", addToRow + ";" + insertAll, "differ in ON CONFLICT DO UPDATE"},
		{primary, ", 'weir.emit' = 'on_checkpoint'", addToRow, "needs every record"},
		{primary, ownStatement, addToRow, "decides what a conflict does"},
		{primary, ownStatement, insertNew, "decides what a conflict does"},
		{"", ownStatement + ", 'weir.mysql.create' = 'true'", insertAll, "has no meaning beside statement"},
		{"", statement("CALL pay(:amount)"), insertAll, "has :amount, which is no column"},
		{"", statement("CALL pay(:stored.n)"), insertAll, "only update knows"},
		{"", statement("CALL pay(?)"), insertAll, "write :NAME"},
		{"", statement("CALL pay(:n); COMMIT"), insertAll, "has several statements"},
		{"", statement("TRUNCATE names"), insertAll, "begin it with one of INSERT"},
		{"", statement(""), insertAll, "is empty"},
	} {
		if _, err := parseConflict(c.key, c.options, c.inserts, true); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// ownRowsScript takes the options of the written table, and the statements.
const ownRowsScript = `SET 'pipeline.name' = 'j'; SET 'weir.order' = 'arrival';
CREATE TABLE t (s STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE again WITH ('topic' = 't') LIKE t;
CREATE TABLE other WITH ('topic' = 'other') LIKE t;
CREATE TABLE results WITH ('topic' = 'results') LIKE t;
CREATE TABLE names (s STRING) WITH ('connector' = 'jdbc', 'url' = '${OWN_ROWS_URL}', 'table-name' = 'names');
CREATE TABLE written %s LIKE names;
%s`

const (
	lookUp    = " n.s FROM t JOIN names FOR SYSTEM_TIME AS OF PROCTIME() n ON n.s = t.s;"
	addAndUse = "INSERT INTO written SELECT s FROM t; INSERT INTO results SELECT" + lookUp
	retryHint = "/*+ LOOKUP('table'='n', 'retry-predicate'='lookup_miss', 'retry-strategy'='fixed_delay', " +
		"'fixed-delay'='1s', 'max-attempts'='60') */"
)

func TestALookupOfRowsThatTheJobWrites(t *testing.T) {
	const url = "postgres://a:b@127.0.0.1:1/shop"
	t.Setenv("OWN_ROWS_URL", url)
	with := func(key, value string) string { return "WITH ('" + key + "' = '" + value + "')" }
	edited := func(old, by string) string { return strings.Replace(addAndUse, old, by, 1) }
	for _, c := range []struct{ options, statements, want string }{
		{"", addAndUse, "refusal"},
		{"", edited("FROM t;", "FROM again;"), "refusal"},
		{with("url", "jdbc:postgresql://c:d@127.0.0.1:1/shop"), addAndUse, "refusal"},
		{with("table-name", "Names"), addAndUse, "refusal"},
		{with("weir.statement", "CALL add(:s)"), addAndUse, "refusal"},
		{"", edited("JOIN", "LEFT JOIN"), "warning"},
		{"", edited("FROM t;", "FROM other;"), "advice"},
		{"", "INSERT INTO written SELECT" + lookUp, "advice"},
		{with("table-name", "archive.names"), addAndUse, "advice"},
		{with("url", url+"?currentSchema=archive"), addAndUse, "advice"},
		{with("weir.statement", "DELETE FROM names WHERE s = :s"), addAndUse, "advice"},
		{with("table-name", "surnames"), addAndUse, ""},
		{with("url", url+"2"), addAndUse, ""},
		{"", edited("results SELECT", "results SELECT "+retryHint), ""},
		{"", edited("results SELECT", "results SELECT "+strings.Replace(retryHint, "'n'", "'names'", 1)), ""},
		{"", "INSERT INTO written SELECT s FROM t; INSERT INTO results SELECT " + retryHint + " s FROM t WHERE EXISTS " +
			"(SELECT * FROM names FOR SYSTEM_TIME AS OF PROCTIME() n WHERE n.s = t.s)", ""},
	} {
		conf, err := Parse("job.sql", fmt.Appendf(nil, ownRowsScript, c.options, c.statements), nil)
		got := ""
		switch {
		case err != nil && strings.Contains(err.Error(), strings.Replace(retryHint, "'n'", "'ALIAS'", 1)):
			got = "refusal"
		case err != nil:
			got = err.Error()
		case len(conf.Warnings) == 1 && strings.Contains(conf.Warnings[0].Message, "only after their checkpoint"):
			got = map[bool]string{false: "warning", true: "advice"}[conf.IsAdvice(conf.Warnings[0])]
		case len(conf.Warnings) > 0:
			got = fmt.Sprint(conf.Warnings)
		}
		if got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// The test follows the advice of each refusal.
func TestRetriesMustOutlastTheCheckpointOfOwnRows(t *testing.T) {
	t.Setenv("OWN_ROWS_URL", "postgres://127.0.0.1:1/shop")
	const eachMinute = "SET 'execution.checkpointing.interval' = '1 min';"
	few := strings.Replace(retryHint, "'60'", "'1'", 1)
	for _, c := range []struct {
		settings, hint string
		isRefused      bool
	}{
		{"", few, true},
		{"", strings.Replace(few, "'1s'", "'10s'", 1), false},
		{eachMinute, "", true},
		{eachMinute, retryHint, true},
		{eachMinute + "SET 'weir.checkpoint.guarantee' = 'at_least_once';", few, false},
	} {
		parse := func(hint string) error {
			statements := strings.Replace(addAndUse, "results SELECT", "results SELECT "+hint, 1)
			_, err := Parse("job.sql", fmt.Appendf([]byte(c.settings), ownRowsScript, "", statements), nil)
			return err
		}
		err := parse(c.hint)
		advised := regexp.MustCompile(`/\*\+.*\*/`).FindString(fmt.Sprint(err))
		if (err != nil) != c.isRefused || (advised != "") != c.isRefused {
			t.Errorf("%+v: got %v", c, err)
		}
		err = parse(strings.Replace(advised, "ALIAS", "n", 1))
		if c.isRefused && err != nil {
			t.Errorf("%+v: with the advised hint: %v", c, err)
		}
	}
}

// The commands that prepare an upgrade may lack the URL.
func TestALookupOfOwnRowsIsRefusedWithoutTheURL(t *testing.T) {
	for options, isRefused := range map[string]bool{"": true, "WITH ('url' = '${OTHER_URL}')": false} {
		file := filepath.Join(t.TempDir(), "job.sql")
		if err := os.WriteFile(file, fmt.Appendf(nil, ownRowsScript, options, addAndUse), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Load(Options{File: file, SkipSecrets: true, PipelineOnly: true})
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "would drop each record") {
			t.Errorf("%q: got %v", options, err)
		}
	}
}

func TestTheHintToRetry(t *testing.T) {
	t.Setenv("OWN_ROWS_URL", "postgres://127.0.0.1:1/shop")
	parse := func(hint string) (*Config, error) {
		return Parse("job.sql", fmt.Appendf(nil, ownRowsScript, "", "INSERT INTO results SELECT "+hint+lookUp), nil)
	}
	stored := func(c *Config) string {
		text, err := json.Marshal(c.Graph.Blueprint())
		return fmt.Sprint(string(text), err)
	}
	without, err := parse("")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ old, by, want string }{
		{"", "", "1s 60"},
		{"'1s'", "'0 s'", "1ms 60"},
		{"'60'", "'60', 'async'='true'", "'async' in the hint LOOKUP is ignored"},
		{"'n'", "'t'", "the hint LOOKUP is ignored"},
		{"'60'", "'0'", "a positive number"},
		{"'fixed-delay'='1s', ", "", "to retry a lookup"},
		{"lookup_miss", "always", "to retry a lookup"},
		{"'1s'", "'soon'", "is not a duration"},
	} {
		conf, err := parse(strings.Replace(retryHint, c.old, c.by, 1))
		got := fmt.Sprint(err)
		if err == nil {
			at := slices.IndexFunc(conf.Spec.Operators, func(o topology.OperatorSpec) bool { return o.Arg("lookup").Given() })
			retry := conf.Spec.Operators[at].Arg("lookup").Get("retry")
			got = fmt.Sprint(retry.Get("after").Text, " ", retry.Get("times").Text, conf.Warnings)
			if got, want := stored(conf), stored(without); got != want {
				t.Errorf("%+v: the stored plan is\n%s, want\n%s", c, got, want)
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
