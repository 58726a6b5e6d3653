package view

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/servicetest"
)

func TestTheValueOfACallHasStateAndTimers(t *testing.T) {
	server := httptest.NewServer(servicetest.Service{Func: func(in *servicetest.Invocation) error {
		in.State, in.Timers["idle"] = []byte("7"), new(int64(4102444800000))
		return nil
	}})
	defer server.Close()
	const fields = `"state":7,"timers":{"idle":"2100-01-01T00:00:00Z"}`
	for source, want := range map[string]string{
		"":                       `{` + fields + `}`,
		", time: {disorder: 1s}": `{"queue":[{"timer":"2100-01-01T00:00:00Z"}],` + fields + `,"keys":{` + fields + `}}`,
	} {
		c, err := config.Parse("pipeline.yaml", fmt.Appendf(nil, `
version: 1
job: calls
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  a: {topic: a, format: json%s}
operators:
  p: {from: a, key: key, call: {url: %q}}
sinks:
  out: {from: p, topic: out}
`, source, server.URL), nil)
		if err != nil {
			t.Fatal(err)
		}
		job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.UnixMilli(1_790_000_060_000)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(job.Close)
		for i, key := range []string{"ann", "bob"} {
			if _, err := job.Append("a", record.Record{
				Key: []byte(key), Value: []byte("1"), Timestamp: 1_790_000_000_000 + int64(i)*60_000,
			}); err != nil {
				t.Fatal(err)
			}
		}
		v, _ := viewOf(t, job)
		row, err := v.Get(t.Context(), "p", "ann")
		if err != nil {
			t.Fatal(err)
		}
		if string(row.Value) != want {
			t.Errorf("the value is %s, want %s", row.Value, want)
		}
	}
}
