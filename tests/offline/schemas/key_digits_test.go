package schemas

import "testing"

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
