package sql

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/generate"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

func TestGeneratedRecordsFitTheirTables(t *testing.T) {
	const (
		flat = "id BIGINT, s STRING, b BOOLEAN, i TINYINT, f DOUBLE, small DECIMAL(2,2), d DATE, ts TIMESTAMP(3), " +
			"tz TIMESTAMP_LTZ(3), digits STRING, clock STRING, epoch BIGINT, state STRING"
		nested = flat + ", r ROW<a ARRAY<INT>, m MAP<STRING, DATE>>"
		stream = "'connector' = 'kafka', 'format' = "
		table  = "'connector' = 'upsert-kafka', 'value.format' = 'json', 'key.format' = "
		except = ", 'value.fields-include' = 'EXCEPT_KEY'"
	)
	t.Setenv("SOURCES_A_CSV_SEPARATOR", ";") // EXPLAIN hides the values of most options
	for _, c := range []struct{ columns, key, options string }{
		{nested, "", stream + "'json'"},
		{nested, "", stream + "'json', 'key.format' = 'json', 'key.fields' = 'id;d'" + except},
		{nested, "", stream + "'avro-confluent'"},
		{flat, "", stream + "'csv'"},
		{flat, "", stream + "'csv', 'csv.field-delimiter' = ';'"},
		{nested, "id", stream + "'debezium-json'"},
		{nested, "id, s, d", stream + "'debezium-json'"},
		{nested, "id, s", table + "'json'" + except},
		{nested, "s", table + "'raw'"},
		{flat, "id", table + "'avro'" + except},
		{flat, "id", table + "'raw'" + except},
		{flat, "s, id, d", table + "'csv'" + except},
	} {
		columns, sink := c.columns, stream+"'json'"
		if c.key != "" {
			columns, sink = columns+", PRIMARY KEY ("+c.key+") NOT ENFORCED", table+"'json'"
		}
		script := "SET 'pipeline.name' = 'j';" +
			"CREATE TABLE a (" + columns + ") WITH ('topic' = 'in', " + c.options + ");" +
			"CREATE TABLE b (" + columns + ") WITH ('topic' = 'out', " + sink + ");" +
			"INSERT INTO b SELECT * FROM a WHERE CAST(digits AS INT) > 0 AND state = 'paid' AND f > 1000 " +
			"AND YEAR(TO_TIMESTAMP(clock)) = 2026 AND YEAR(TO_TIMESTAMP_LTZ(epoch, 0)) = 2026;"

		t.Run(c.options, func(t *testing.T) {
			requireGeneratedResults(t, "job.sql", script)
			if !strings.Contains(c.options, "avro") { // that file needs a schema
				requireGeneratedResults(t, "job.yaml", ask(t, script+"EXPLAIN", nil, query.Options{Warn: quiet}))
			}
		})
	}
}

// requireGeneratedResults expects that a job gives rows without nulls, and no record error.
func requireGeneratedResults(t *testing.T, name, text string) {
	file := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(file, []byte(text), 0o600))
	local, err := config.LoadLocal(file)
	must(t, err)
	if warnings := local.Warnings(nil); len(warnings) > 0 {
		t.Errorf("%s: %v", name, warnings)
	}

	schemas, err := trialschema.Start(t.Context(), local, trialschema.Options{Offline: true, Advice: "%s"})
	must(t, err)
	defer schemas.Close()

	c := local.Config
	source, err := generate.New(&c.Spec, 0, c.ScriptTable("a"), schemas.Encoder("a"))
	must(t, err)
	records, err := source.Next(40, time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC), 1)
	must(t, err)

	job, err := offline.Start(offline.Options{Graph: c.Graph})
	must(t, err)
	for _, r := range records {
		_, err := job.Append("in", record.Record{Key: r.Key, Value: r.Value})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	if len(job.Output("out")) == 0 {
		t.Errorf("%s has no result for records such as %s", name, records[0].Value)
	}
	for _, r := range job.Output("out") {
		if strings.Contains(string(r.Value), "null") {
			t.Fatalf("%s gives %s", name, r.Value)
		}
	}
}
