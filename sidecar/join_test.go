package sidecar_test

import (
	"context"
	"fmt"
	"maps"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// joinsOfOneTopic reads the input as a table and as a stream, and joins each with the row of the table
// that its field boss names. The results of the stream get a key that begins with "stream".
func (b *bench) joinsOfOneTopic() *topology.Graph {
	b.t.Helper()
	join := []verb.Arg{{Name: "join", Items: []verb.Arg{
		{Name: "with", Text: "table"}, {Name: "type", Text: "left"},
		{Name: "select", Items: []verb.Arg{{Name: "who", Text: "left.key"}, {Name: "boss", Text: "right.name"}}},
	}}}
	graph, faults := topology.Compile(topology.Spec{
		Job: b.settings.Job,
		Sources: []topology.SourceSpec{
			{Name: "table", Topic: b.in, Format: "json", Table: "true"}, {Name: "stream", Topic: b.in, Format: "json"},
		},
		Operators: []topology.OperatorSpec{
			{Name: "tables", From: []string{"table"}, Key: "boss", Args: join},
			{Name: "lookup", From: []string{"stream"}, Key: "boss", Args: join},
		},
		Sinks: []topology.SinkSpec{
			{Name: "rows", Topic: b.copies, From: []string{"tables"}},
			{Name: "records", Topic: b.copies, From: []string{"lookup"}, Key: `"stream " + who`},
		},
	})
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

func TestJoinsWithTablesContinueAtAnotherParallelism(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.settings.Graph = b.joinsOfOneTopic()
		want := map[string]string{}
		await := func() {
			b.e.Until("the joined rows", func(context.Context) error {
				got := map[string]string{}
				for _, r := range b.e.ReadCommitted(b.copies) {
					got[string(r.Key)] = string(r.Value)
				}
				if !maps.Equal(got, want) {
					return fmt.Errorf("the last rows are %v, want %v", got, want)
				}
				return nil
			})
		}
		for i := range 12 {
			who := fmt.Sprint("k", i)
			b.e.Produce(b.in, kafkatest.Record{
				Partition: int32(i % 4), Key: []byte(who), Value: fmt.Appendf(nil, `{"name":"n%d","boss":"k%d"}`, i, 11-i%2),
			})
			want[who] = fmt.Sprintf(`{"who":%q,"boss":"n%d"}`, who, 11-i%2)
			want["stream "+who] = want[who]
		}
		b.start()
		await()
		b.stop()
		b.settings.Subtasks = 3
		b.start()
		b.e.Produce(b.in, kafkatest.Record{Partition: 3, Key: []byte("k11"), Value: []byte(`{"name":"new"}`)})
		for i := 0; i < 12; i += 2 {
			want[fmt.Sprint("k", i)] = fmt.Sprintf(`{"who":"k%d","boss":"new"}`, i)
		}
		want["k11"], want["stream k11"] = `{"who":"k11","boss":null}`, `{"who":"k11","boss":null}`
		await()
		b.stop()
	})
}

const lookupByMail = `SET 'pipeline.name' = '%s';
CREATE TABLE users (id INT PRIMARY KEY, mail STRING, town STRING)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = '%s');
CREATE TABLE logins (mail STRING, pt AS PROCTIME())
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '%s', 'scan.startup.mode' = 'earliest-offset');
CREATE TABLE towns (town STRING) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '%s');
INSERT INTO towns SELECT town FROM logins l LEFT JOIN users FOR SYSTEM_TIME AS OF l.pt u ON l.mail = u.mail`

func TestEachSubtaskGetsTheTableOfALookupAfterRescaling(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		users := b.e.CreateTopic("users", 1, "cleanup.policy=compact")
		c, err := config.Parse("job.sql", fmt.Appendf(nil, lookupByMail, b.settings.Job, users, b.in, b.copies), nil)
		if err != nil {
			t.Fatal(err)
		}
		b.settings.Graph = c.Graph
		b.e.Produce(users, kafkatest.Record{Key: []byte(`{"id":1}`), Value: []byte(`{"id":1,"mail":"a","town":"Graz"}`)})

		var logins []kafkatest.Record
		for i := range 64 {
			logins = append(logins, kafkatest.Record{Key: fmt.Append(nil, i), Value: []byte(`{"mail":"a"}`)})
		}
		for round, subtasks := range []int{1, 2, 4} {
			if subtasks == 4 {
				b.savepoint("two")
				b.settings.Restore.Savepoint = "two"
			}
			b.settings.Subtasks = subtasks
			b.e.Produce(b.in, logins...)
			b.start()
			b.e.Until("the results", func(context.Context) error {
				if n := len(b.e.ReadCommitted(b.copies)); n != (round+1)*len(logins) {
					return fmt.Errorf("there are %d", n)
				}
				return nil
			})
			b.stop()

			for _, r := range b.e.ReadCommitted(b.copies) {
				if string(r.Value) != `{"town":"Graz"}` {
					t.Fatalf("with %d subtasks, a login has the result %s", subtasks, r.Value)
				}
			}
		}
	})
}
