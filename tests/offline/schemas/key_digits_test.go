package schemas

import (
	"testing"

	"github.com/weirstream/weir/topology"
)

func TestTheDigitsOfAKeyAreNeverCut(t *testing.T) {
	const millis = `{"type":"record","name":"K","fields":[
		{"name":"ts","type":{"type":"long","logicalType":"local-timestamp-millis"}}]}`
	script := func(key string) string {
		return table("in", "(ts TIMESTAMP(6), n BIGINT)", "'format' = 'json'") +
			table("out", "(ts "+key+" PRIMARY KEY NOT ENFORCED, n BIGINT)", "'format' = 'json', "+
				"'value.fields-include' = 'EXCEPT_KEY', 'key.format' = 'avro', 'key.avro.schema' = '"+millis+"'") +
			"INSERT INTO `out` SELECT * FROM `in`;"
	}
	rows := values([]byte(`{"ts":"1970-01-01 00:00:00.001000","n":1}`),
		[]byte(`{"ts":"1970-01-01 00:00:00.001500","n":2}`))

	j := startScript(t, "job.sql", script("TIMESTAMP(6)")).run(rows[0])
	j.send(rows[1])
	wantError(t, j.Commit(t.Context()), "two keys could become one", "TIMESTAMP(3)")
	j.want("out", "\x02 "+`{"n":1}`)

	startScript(t, "job.sql", script("TIMESTAMP(3)")).run(rows...).want("out", "\x02 "+`{"n":1}`, "\x02 "+`{"n":2}`)
}

func TestADerivedKeySchemaIsCoarseOnlyIfItsSubjectIs(t *testing.T) {
	r := newRig(t)
	// The first script registers the subject, with milliseconds.
	for _, c := range []struct {
		key  string
		want int
	}{{"TIMESTAMP(3)", 0}, {"TIMESTAMP(6)", 1}} {
		g, err := loadScript(t, "job.sql", table("in", "(ts TIMESTAMP(6), n BIGINT)", "'format' = 'json'")+
			table("out", "(ts "+c.key+" PRIMARY KEY NOT ENFORCED, n BIGINT)", "'format' = 'json', "+
				"'key.format' = 'avro-confluent', 'key.avro-confluent.url' = '"+r.registry.URL()+"'")+
			"INSERT INTO `out` SELECT * FROM `in`;")
		must(t, err)
		if got := topology.CoarseKeySchemas(g); len(got) != c.want {
			t.Errorf("%s: got the sinks %q, want %d", c.key, got, c.want)
		}
	}
}
