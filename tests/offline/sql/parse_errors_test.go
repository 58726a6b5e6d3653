package sql

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
)

func TestAFieldThatDoesNotFitIsNull(t *testing.T) {
	const nested = "ROW<a ARRAY<INT>, m MAP<STRING, DATE>>"
	for _, c := range []struct {
		format, typ, in, want string
		nulled                int64
	}{
		{"json", "INT", `{"id":1,"x":"41"}`, "41", 0},
		{"json", "INT", `{"id":1}`, "null", 0},
		{"json", "INT", ` {"x" : "unknown" , "id":1}`, "null", 1},
		{"json", "BOOLEAN", `{"id":1,"x":{}}`, "null", 1},
		{"json", "DECIMAL(3,1)", `{"id":1,"x":1000}`, "null", 1},
		{"json", "TIMESTAMP(3)", `{"id":1,"x":"soon"}`, "null", 1},
		{"json", nested, `{"id":1,"x":[]}`, "null", 1},
		{"json", nested, `{"id":1,"x":{"a":[1, "?" ,3],"m":{"k":true}}}`, `{"a":[1,null,3],"m":{"k":null}}`, 1},
		{"json", "INT", `{"id":1,`, "", 0},
		{"csv", "DOUBLE", "1,N/A", "null", 1},
		{"csv", "STRING", "1", "null", 1},
		{"csv", "INT", "1,2,3", "", 0},
		{"debezium-json", "INT", `{"op":"c","after":{"id":1,"x":"?"}}`, "null", 1},
		{"debezium-json", "DECIMAL(5,2)", `{"op":"c","after":{"id":1,"x":"?"}}`, "null", 1},
		{"debezium-json", "INT", `{"op":"c","after":{"id":"?","x":1}}`, "", 0},
	} {
		key := map[string]string{"debezium-json": "PRIMARY KEY NOT ENFORCED"}[c.format]
		job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(`SET 'pipeline.name' = 'j';
			CREATE TABLE a (id INT %s, x %s)
			WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = '%s', '%[3]s.ignore-parse-errors' = 'true');
			CREATE TABLE b (id INT PRIMARY KEY NOT ENFORCED, x %[2]s)
			WITH ('connector' = 'upsert-kafka', 'topic' = 'out', 'key.format' = 'json', 'value.format' = 'json');
			INSERT INTO b SELECT * FROM a`, key, c.typ, c.format)))
		must(t, err)
		commitRecord(t, job, `{"id":1}`, c.in)

		got, want := "", ""
		for _, r := range job.Output("out") {
			got += string(r.Value)
		}
		if c.want != "" {
			want = `{"id":1,"x":` + c.want + "}"
		}

		counts := map[notice.Cause]int64{}
		for _, n := range job.Stats(0).Notices.Read() {
			counts[n.Cause] += n.Count
		}
		if got != want || counts[notice.FieldNulled] != c.nulled || (counts[notice.Dropped] == 1) != (want == "") {
			t.Errorf("%s as %s: got %s and %v, want %s and %d nulled", c.in, c.typ, got, counts, want, c.nulled)
		}
	}
}
