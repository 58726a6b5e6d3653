package lower

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/syntax"
)

// lookingUp returns a job that looks rows up in a table with further options. P. is a long prefix.
func lookingUp(options string) string {
	return "CREATE TABLE s (k STRING) WITH (KAFKA, AS_JSON); CREATE TABLE d (k STRING, n BIGINT) WITH (" +
		"'connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/d', 'table-name' = 'd'" +
		strings.ReplaceAll(options, "P.", "lookup.partial-cache.") + ");" +
		"CREATE VIEW t AS SELECT * FROM s JOIN d FOR SYSTEM_TIME AS OF PROCTIME() USING (k); READ;"
}

func TestCacheOptionsEqualTheirOtherNames(t *testing.T) {
	const partial = ", 'lookup.cache' = 'PARTIAL', 'P.max-rows' = '5', 'P.expire-after-write' = "
	wantSamePipelines(t, []string{
		lookingUp("«, 'lookup.cache.max-rows' = '5'¦" + partial + "'10 s'»"),
		lookingUp("«, 'lookup.cache.max-rows' = '5', 'lookup.cache.ttl' = '1min', " +
			"'lookup.cache.caching-missing-key' = 'false'¦" + partial + "'1 m', 'P.cache-missing-key' = 'false'»"),
		lookingUp("«" + partial + "'0'¦»"),
		lookingUp("«, 'lookup.cache' = 'NONE', 'P.max-rows' = '5', 'lookup.cache.max-rows' = '-1'¦»"),
	})
}

func TestAdviceOnLookupsCanBeFollowed(t *testing.T) {
	wantUsefulAdvice(t, map[string]string{
		"'NONE' or 'PARTIAL'":        lookingUp(", 'lookup.cache' = '«FULL¦PARTIAL»', 'P.expire-after-access' = '1h'"),
		"expire-after-write' = '1 m": lookingUp(", 'lookup.cache' = 'PARTIAL'«¦, 'P.expire-after-write' = '1 min'»"),
		"weir.lookup.batch":          lookingUp(", 'weir.lookup.«bach¦batch»' = '5'"),
	})
}

func TestASecretInAKeyIsNotShown(t *testing.T) {
	const table = "CREATE TABLE t (k INT) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', OPTION"
	var scripts []string
	for _, key := range []string{
		"password=hunter", "password: hunter", "properties.sasl.password hunter", "weir.postgres.password=hunter",
		"sink.buffer-flush.x=hunter", "jdbc:postgresql://u:hunter@localhost", "hunter2", "password.hunter",
	} {
		for _, script := range []string{table + ")", "SET OPTION", table + ", OPTION)"} {
			scripts = append(scripts, strings.ReplaceAll(script, "OPTION", "'"+key+"' = ''"))
		}
	}
	scripts = append(scripts, "SET 'password=hunter' = 'a'; SELECT 1; SET 'password=hunter' = 'b'")

	for _, script := range scripts {
		var report syntax.Report
		Job(syntax.Source(script), nil, &report)
		if got := fmt.Sprint(report.Errors, report.Warnings); strings.Contains(got, "hunter") ||
			!strings.Contains(got, "not shown") && !strings.Contains(got, "this option") {
			t.Errorf("%s: %s", script, got)
		}
	}
}
