package observe

import (
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/app/offline"
	"github.com/weirstream/weir/record"
)

func TestTheKeyOfASinkDropsADelete(t *testing.T) {
	for upsert, want := range map[string]string{"key: id": "delete_dropped=1", "": ""} {
		c, err := config.Parse("pipeline.yaml", []byte(`version: 1
job: job
sources: {s: {topic: s, format: json, fields: {id: int}}}
sinks: {out: {from: s, topic: out, key: id, postgres: {url: "postgres://127.0.0.1:1/d", table: t, `+upsert+`}}}`), nil)
		must(t, err)
		job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.UnixMilli(t0)})
		must(t, err)

		j := trial{job, t}
		j.send("s", 0, `{"id":1}`, `{"id":1}`)
		_, err = j.Append("s", record.Record{Key: []byte(`{"id":1}`)})
		must(t, err)

		j.pass(time.Second)
		j.expect(false, want)
	}
}
