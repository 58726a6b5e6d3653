package schemas

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestSubjectsOfASinkWithTopicFrom(t *testing.T) {
	r := newRig(t)
	j := r.start(`
sources: {s: {topic: in, format: json, fields: {to: string}}}
sinks:
  listed: {from: s, topic_from: to, topics: [a, b], format: avro}
  matched: {from: s, topic_from: '"x" + to', topic_pattern: 'x.*', format: avro, schema: {subject: shared}}
`, offline.Options{Partitions: topology.Partitions{"xb": 1}})
	_, err := j.Append("in", record.Record{Value: []byte(`{"to":"b"}`)})
	must(t, err)
	must(t, j.Commit(t.Context()))
	for _, topic := range []string{"b", "xb"} {
		if out := j.Output(topic); len(out) != 1 || r.readAvro(out[0].Value).(map[string]any)["to"] != "b" {
			t.Errorf("%s has %v", topic, out)
		}
	}
	subjects, err := r.client.Subjects(t.Context())
	slices.Sort(subjects)
	if !slices.Equal(subjects, []string{"a-value", "b-value", "shared"}) {
		t.Errorf("the subjects are %v (%v)", subjects, err)
	}
}
