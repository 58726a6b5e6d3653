package sql

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestAMissingHeaderIsNullInAKey(t *testing.T) {
	for key, want := range map[string]string{
		`headers["id"]`:                     "[h] 2",
		`headers.id + t`:                    "[ha] 2",
		`upper(headers.id)`:                 "[H] 2",
		`headers.id ?? n`:                   "[h 1 2] 0",
		`headers.id == "" ? t : headers.id`: "[h a] 0",
		`[n, headers.id]`:                   `[[0,"h"] [1,null] [2,null]] 0`,

		`sql("ITEM(METADATA('headers')::MAP<STRING, STRING>, 'id')")`: "[h] 2",
	} {
		job, err := offline.Start(load(t, "job.yaml", fmt.Sprintf(`{version: 1, job: j,
			sources: {s: {topic: in, format: json, on_error: dead_letter, dead_letter: dead}},
			operators: {d: {from: s, key: %q, deduplicate: {within: 1h}}}, sinks: {o: {from: d, topic: out}}}`, key)))
		must(t, err)

		for n, name := range []string{"id", "other", "other"} {
			headers := []record.Header{{Key: []byte(name), Value: []byte("h")}}
			value := fmt.Appendf(nil, `{"t":"a","n":%d}`, n)
			_, err := job.Append("in", record.Record{Value: value, Headers: headers})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))

		var keys []string
		for _, r := range job.Output("out") {
			keys = append(keys, string(r.Key))
		}
		if got := fmt.Sprint(keys, len(job.Output("dead"))); got != want {
			t.Errorf("%s: got the keys and dead letters %s, want %s", key, got, want)
		}
	}
}

func TestAGroupWithoutAHeaderKeepsItsStoredKey(t *testing.T) {
	for key, want := range map[string]string{
		`[t, headers.id]`:      `["a",""]`,
		`{h: headers.id}`:      `{"h":""}`,
		`[t, headers.id ?? t]`: `["a","a"]`,
	} {
		job, err := offline.Start(load(t, "job.yaml", fmt.Sprintf(`{version: 1, job: j,
			sources: {s: {topic: in, format: json}}, operators: {g: {from: s, key: %q, aggregate: {n: count()}}},
			sinks: {o: {from: g, topic: out}}}`, key)))
		must(t, err)
		commitRecord(t, job, "k", `{"t":"a"}`)

		if got := job.Output("out"); len(got) != 1 || string(got[0].Key) != want {
			t.Errorf("%s: got %v, want one record with the key %s", key, got, want)
		}
	}
}
