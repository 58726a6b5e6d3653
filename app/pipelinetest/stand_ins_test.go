package pipelinetest

import (
	"os"
	"testing"
)

// A variable for the address of the service need not be set, and the Go function need not exist.
func TestAnswersWithStateAndTimers(t *testing.T) {
	for _, provider := range []string{"WITH ('url' = '${NO_SERVICE}')", "LANGUAGE GO"} {
		path := write(t, "", `
pipeline: job.sql
functions:
  hold:
    - {args: {text: cancel}, new_state: null, timers: {due: null}}
    - {state: null, new_state: {seen: 1}, timers: {due: 2s}}
    - {state: {seen: 1}, rows: [{text: again}]}
    - {timer: due, rows: [{text: fired}], new_state: null}
tests:
  - name: fires unless it is cancelled
    steps:
      - send: {t: [{value: {id: a}}, {value: {id: b}}, {value: {id: a}}, {value: {id: b, text: cancel}}]}
      - advance: 1s
      - expect: {o: [{value: {id: a, text: again}}]}
      - advance: 1s
      - expect: {o: [{value: {id: a, text: fired}}]}
`)
		must(t, os.WriteFile("job.sql", []byte(`SET 'pipeline.name' = 'held';
CREATE FUNCTION hold(input TABLE) RETURNS TABLE (text STRING) `+provider+`;
CREATE TABLE t (id STRING, text STRING) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json');
CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json')
  AS SELECT * FROM hold(TABLE t PARTITION BY id);`), 0o600))
		passes(t, path)
	}
}
