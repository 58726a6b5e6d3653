package life

import (
	"bytes"
	"regexp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// spoiledRow is another producer that deletes, alters or adds a row in an upsert topic. weir verify must
// report that, whatever it cannot check. The producer then restores the row, so that the life goes on.
var spoiledRow = incident{usage: "[remove] [alter] [add] [seed=]", perform: (*life).spoil}

// spoilerHeader marks the records of that producer. The references never see them.
const spoilerHeader = "spoiler"

func TestLivesWithSpoiledRows(t *testing.T) {
	testrun.Slow(t)
	if counts := runTheme(t, "spoiled", 1, 2); counts["spoiled rows"] < counts["spoil"]/2 {
		t.Errorf("few rows were spoiled: %v", counts)
	}
}

func isSpoilers(r *kgo.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == spoilerHeader })
}

func (b *broker) spoil(records ...*kgo.Record) {
	for _, r := range records {
		r.Headers = []kgo.RecordHeader{{Key: spoilerHeader}}
		must(b.t, b.client.ProduceSync(b.t.Context(), r).FirstErr())
	}
}

var idMember = regexp.MustCompile(`"id":-?\d+`)

func (l *life) spoil(o operation) {
	l.settle()
	rows := l.rightRecords()
	if len(rows) == 0 {
		return
	}
	row := rows[randomOf(o).IntN(len(rows))]
	write := func(partition int32, key, value []byte) *kgo.Record {
		return &kgo.Record{Topic: row.Topic, Partition: partition, Key: key, Value: value}
	}

	spoil := []*kgo.Record{write(row.Partition, row.Key, nil)}
	restore := []*kgo.Record{write(row.Partition, row.Key, row.Value)}
	switch {
	case o.has("alter"):
		spoil[0].Value = bytes.Replace(row.Value, []byte(`"a":`), []byte(`"a":-1,"was":`), 1)
	case o.has("add"): // the new key may belong in the other partition
		key := idMember.ReplaceAll(row.Key, []byte(`"id":999999`))
		spoil[0], restore[0] = write(row.Partition, key, row.Value), write(row.Partition, key, nil)
	}

	before := l.checkVerdicts().differing(row.Topic)
	l.broker.spoil(spoil...)
	l.hasOtherWriter = true
	l.counts["spoiled rows"]++
	reply, status := l.runVerify("--allow-unchecked")
	if status != statusDiffers && status != statusInDoubt || reply.differing(row.Topic) != before+1 {
		l.t.Fatalf("after a record for key %s of %s, weir verify has the status %d: %+v", spoil[0].Key, row.Topic, status,
			reply)
	}

	l.broker.spoil(restore...)
	if after := l.checkVerdicts().differing(row.Topic); after != before {
		l.t.Fatalf("%d rows of %s differ after the row is restored, and %d did before", after, row.Topic, before)
	}
}

// rightRecords returns the last record of each key whose row is the only one that a new job can have.
func (l *life) rightRecords() (rows []*kgo.Record) {
	for _, name := range l.script.names() {
		o := l.outputs[name]
		if o.appends || o.dependsOnTiming {
			continue
		}
		fresh, _ := l.freshRows(name)
		last, records := map[key]*kgo.Record{}, l.broker.records(name)
		for i, got := range l.broker.results(name, 0)[:len(records)] {
			last[got.key] = records[i]
		}
		for _, k := range keysOf(last, o.rows) {
			if got := o.rows[k]; got != absent && fresh.last(k).within(step{got}) {
				rows = append(rows, last[k])
			}
		}
	}
	return rows
}

// differing returns the number of rows that differ in a topic.
func (v verdicts) differing(topic string) (rows int) {
	for _, o := range v.Outputs {
		if o.Kind == "topic" && o.Name == topic {
			rows += o.Missing + o.Extra + o.Different
		}
	}
	return rows
}
