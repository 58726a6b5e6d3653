package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheUsersSQLGetsAWarningOnlyIfItsOrderCanMatter(t *testing.T) {
	const (
		update   = insertAll + " ON CONFLICT DO UPDATE SET "
		withUUID = "CREATE VIEW v AS SELECT UUID() AS s, n FROM t; INSERT INTO db SELECT s, n FROM v"
		warning  = "warning: the result of DO UPDATE for a key of db"
	)
	script := strings.Replace(conflictScript, "SET 'weir.order' = 'arrival';", "", 1)
	for _, c := range []struct{ options, inserts, want string }{
		{"", addToRow, ""},
		{"", update + "n = GREATEST(EXCLUDED.n, n), seen = CURRENT_TIMESTAMP", ""},
		{"", update + "n = EXCLUDED.n WHERE EXCLUDED.n > db.n", ""},
		{"", update + "n = EXCLUDED.n", warning},
		{"", update + "n = n - EXCLUDED.n", warning},
		{"", update + "n = n + n * EXCLUDED.n", warning},
		{"", update + "n = n + EXCLUDED.n WHERE EXCLUDED.n > n", warning},
		{"", update + "n = EXCLUDED.n WHERE EXCLUDED.n > 0", warning},
		{"", update + "visits = visits + 1", warning}, // n is that of the first row
		{"", insertAll, "warning: the row that db keeps"},
		{"", withUUID, ""},
		{ownStatement, withUUID, ""},
		{ownStatement, "INSERT INTO db SELECT UUID(), n FROM t", ""},
		{ownStatement, insertAll, "advice: the statement of db runs"},
	} {
		conf, err := Parse("job.sql", fmt.Appendf(nil, script, primary, c.options, c.inserts), nil)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		got := ""
		for _, w := range conf.Warnings {
			if strings.Contains(w.Message, "order of arrival") {
				got += map[bool]string{false: "warning: ", true: "advice: "}[conf.IsAdvice(w)] + w.Message
			}
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestMessagesAboutAScriptUseItsWords(t *testing.T) {
	const tables = `SET 'pipeline.name' = 'j';
CREATE TABLE a (n BIGINT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'in');
CREATE TABLE b WITH ('topic' = 'out') LIKE a;
`
	for query, want := range map[string]string{
		"INSERT INTO a SELECT n + 1 FROM a WHERE n < 3": "this query writes topic in, and its rows come from table a",
		"INSERT INTO a SELECT * FROM a":                 "this query writes topic in",
		"INSERT INTO b SELECT UNIX_TIMESTAMP() FROM a":  "this expression reads the wall clock",
	} {
		conf, err := Parse("job.sql", []byte(tables+query), nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(conf.Warnings)
		}
		if !strings.Contains(got, want) || !strings.Contains(got, "job.sql:4:") || strings.Contains(got, "sinks.") ||
			strings.Contains(strings.ToLower(got), "now()") {
			t.Errorf("%s: got %s", query, got)
		}
	}
}
