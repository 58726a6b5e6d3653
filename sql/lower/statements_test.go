package lower

import (
	"regexp"
	"strings"
	"testing"
)

// abbreviations shorten the scripts of the tests.
var abbreviations = strings.NewReplacer(
	"KAFKA", "'connector' = 'kafka', 'topic' = 't'",
	"UPSERT", "'connector' = 'upsert-kafka', 'topic' = 't', 'value.format' = 'json'",
	"AS_JSON", "'format' = 'json'",
	"FILL", "INSERT INTO t SELECT k, n FROM events",
	"READ", "INSERT INTO events SELECT k, n FROM t",
	"COPY", "INSERT INTO events SELECT shop, id FROM orders",
)

var alternatives = regexp.MustCompile(`(?s)«(.*?)¦(.*?)»`)

// bothScripts returns the two scripts of a text with «one¦other».
func bothScripts(text string) (first, second string) {
	text = abbreviations.Replace(text)
	return alternatives.ReplaceAllString(text, "$1"), alternatives.ReplaceAllString(text, "$2")
}

// wantSamePipelines compares the two scripts of each text, without comments and warnings.
func wantSamePipelines(t *testing.T, texts []string) {
	comments := regexp.MustCompile(`(?m)^ *#.*\n`)
	for _, text := range texts {
		short, plain := bothScripts(text)
		got := comments.ReplaceAllString(lowered(t, short), "")
		want := comments.ReplaceAllString(lowered(t, plain), "")
		if got != want || !strings.Contains(got, "sinks:") {
			t.Errorf("%s gives\n%s\nand\n%s", text, got, want)
		}
	}
}

// wantUsefulAdvice checks that the first script of each text is refused with the advice, and that the
// second, which follows the advice, is accepted.
func wantUsefulAdvice(t *testing.T, texts map[string]string) {
	for advice, text := range texts {
		refused, fixed := bothScripts(text)
		if got := lowered(t, refused); !strings.Contains(got, advice) || strings.Contains(got, "sinks:") {
			t.Errorf("%s gives\n%s\nwant the advice %s", refused, got, advice)
		}
		if got := lowered(t, fixed); !strings.Contains(got, "sinks:") {
			t.Errorf("%s gives\n%s", fixed, got)
		}
	}
}

const likeBase = "CREATE TABLE b (k AS 'a', n BIGINT, p INT METADATA FROM 'partition') WITH (KAFKA, AS_JSON);"

var statementSpellings = []string{
	"CREATE TABLE t «WITH ('topic' = 't') LIKE events¦(k STRING, n BIGINT) WITH (KAFKA, AS_JSON)»; FILL",
	"CREATE TABLE t «WITH ('topic' = 't') LIKE counts¦" +
		"(k STRING PRIMARY KEY, n BIGINT) WITH (UPSERT, 'key.format' = 'json')»; FILL",
	"CREATE TABLE t «¦(k STRING, n BIGINT)» WITH (KAFKA, AS_JSON) «LIKE counts (EXCLUDING ALL)¦»; FILL",
	"CREATE TABLE t («¦page STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND,» n INT) " +
		"WITH (KAFKA, AS_JSON) «LIKE clicks (INCLUDING WATERMARKS EXCLUDING ALL)¦»;" +
		"INSERT INTO events SELECT page, SUM(n) FROM t GROUP BY page, TUMBLE(ts, INTERVAL '1' HOUR)",
	likeBase + "CREATE TABLE t (k AS 'b'«) LIKE b (OVERWRITING GENERATED, EXCLUDING METADATA)¦" +
		", n BIGINT) WITH (KAFKA, AS_JSON)»; INSERT INTO events SELECT * FROM t",
	"CREATE TABLE t «¦(id BIGINT, shop STRING, total DECIMAL(10,2))» WITH (KAFKA, AS_JSON) " +
		"«AS¦; INSERT INTO t» SELECT * FROM orders",
	"SET table.exec.state.ttl=0;" +
		"CREATE TABLE t («n DOUBLE, x INT¦x INT, k STRING, n DOUBLE», PRIMARY KEY (k)) WITH (UPSERT, 'key.format' = 'raw') " +
		"«AS¦; INSERT INTO t (k, n)» SELECT k, SUM(id) n FROM (SELECT * FROM events) e JOIN orders ON k = shop GROUP BY k",
	"SET table.exec.state.ttl=0;" +
		"CREATE TABLE t «¦(k STRING, n BIGINT)» WITH (KAFKA, AS_JSON) «AS¦; INSERT INTO t» " +
		"SELECT * FROM events WHERE n IN (SELECT id FROM orders WHERE shop = k) UNION ALL SELECT shop, id FROM orders",
	"CREATE TABLE t (k STRING, n BIGINT) «DISTRIBUTED BY HASH (k) INTO 4 BUCKETS¦» WITH (KAFKA, AS_JSON); FILL",
	"«DROP TABLE IF EXISTS t; CREATE TABLE t (x INT); DROP TABLE t;¦» " +
		"CREATE TABLE IF NOT EXISTS t (k STRING, n BIGINT) WITH (KAFKA, AS_JSON); FILL; «DROP TABLE t¦»",
	"«ADD JAR 'kafka.jar'; USE CATALOG default_catalog; CREATE DATABASE IF NOT EXISTS d; USE d;¦»" +
		"CREATE VIEW v AS SELECT shop, id FROM «default_catalog.default_database.¦»orders;" +
		"«USE default_database;¦» INSERT INTO events SELECT * FROM «d.¦»v",
	"«CREATE CATALOG c WITH ('type' = 'generic_in_memory', 'default-database' = 'c'); USE CATALOG c;¦»" +
		"CREATE VIEW «c.¦»v AS SELECT shop, id FROM «default_catalog.default_database.¦»orders;" +
		"«USE CATALOG other;¦» INSERT INTO «default_catalog.default_database.¦»events SELECT * FROM «c.c.¦»v",
	"SET «execution.checkpointing.interval = 5 s -- often\n¦'execution.checkpointing.interval' = '5s'»; COPY",
	"SET «weir.checkpoint.store=file:///a--b¦'weir.checkpoint.store' = 'file:///a--b'»; COPY",
	"«SET parallelism.default=1;¦» SET 'parallelism.default' = '2'; COPY; «SET 'pipeline.name' = 'second'¦»",
	"«SET execution.attached=false; SET 'table.local-time-zone' = 'GMT+08:00';¦» COPY",
}

func TestStatementsEqualTheirPlainForms(t *testing.T) { wantSamePipelines(t, statementSpellings) }

func TestAdviceOnStatementsCanBeFollowed(t *testing.T) {
	const view = "CREATE VIEW v AS SELECT * FROM events;"
	wantUsefulAdvice(t, map[string]string{
		"LIKE b (OVERWRITING GENERATED)": likeBase + "CREATE TABLE t (k AS 'b') LIKE b «¦(OVERWRITING GENERATED)»; READ",
		"(EXCLUDING CONSTRAINTS)":        "CREATE TABLE t (PRIMARY KEY (n)) LIKE counts «¦(EXCLUDING CONSTRAINTS)»; FILL",
		"AS SELECT * FROM v":             view + "CREATE TABLE t WITH (KAFKA, AS_JSON) «LIKE¦AS SELECT * FROM» v",
		"use CREATE VIEW":                "CREATE «TABLE¦VIEW» t AS SELECT shop k, id n FROM orders; READ",
		"CAST(NULL AS STRING)": "CREATE TABLE t WITH (KAFKA, " +
			"AS_JSON) AS SELECT «NULL¦CAST(NULL AS STRING)» a FROM orders",
		"write DROP VIEW": view + "DROP «TABLE¦VIEW» v; COPY",
		"drop the view too": view + "CREATE VIEW w AS SELECT * FROM v; DROP VIEW v;" + view +
			"«¦DROP VIEW w; CREATE VIEW w AS SELECT * FROM v;» INSERT INTO counts SELECT * FROM w",
		"another name":           "USE d; CREATE TABLE IF NOT EXISTS «orders¦t» (a INT); USE default_database; COPY",
		"remove it, and declare": "«CREATE CATALOG h WITH ('type' = 'hive');¦» COPY",
		"write c.d.v": "USE c.d; CREATE VIEW v AS SELECT 'a', 1; USE CATALOG default_catalog;" +
			"INSERT INTO events SELECT * FROM «¦c.d.»v",
		"keep one value": "SET table.exec.state.ttl=1h; COPY; «SET table.exec.state.ttl=2h;¦» COPY",
	})
}
