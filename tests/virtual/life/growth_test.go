package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/tests/kafkatest"
)

// The tables members (upserts) and visitors (Debezium) gain partitions. Their keys are hashed as by a
// Java producer, so most keys then move, and their old rows stay in the former partitions forever.

const (
	// survivors is the number of rows of each growth that are not deleted.
	survivors = 10
	// firstAnchor is the least ID of an anchor, which is the first row of a partition and never changes.
	firstAnchor = 900_000_000
)

func grows(input string) bool { return input == members || input == visitors }

// settingsOf lets the tombstones of a growing table expire after 10 seconds, once it is compacted.
func settingsOf(input string) []string {
	if grows(input) {
		return []string{fmt.Sprint("delete.retention.ms=", tombstoneRetention.Milliseconds())}
	}
	return nil
}

// countRows returns a query over a growing table. Only its last rows are checked; see grow.
func countRows(table string) *query {
	expect := func(p period, r reference) {
		rows := map[key]row{}
		for _, c := range p.history[:p.to].table(table) {
			if k := (key{id: c.id % 4}); c.amount < p.limit {
				rows[k] = row{rows[k].a + c.amount, rows[k].b + 1}
			}
		}
		r.pushAll(rows)
	}
	return &query{
		sql:    "SELECT MOD(id, 4), SUM(amount), COUNT(*) FROM " + table + " WHERE amount < @limit GROUP BY MOD(id, 4)",
		expect: expect, recomputed: true,
	}
}

// grow lets the job read the rows of a table before that gains partitions.
func (l *life) grow(o operation) {
	if !grows(o.topic) {
		l.t.Fatalf("only %s and %s can grow", members, visitors)
	}
	l.settle()
	l.services.grow(o.topic, o.numbers["rows"], func() { l.job.await(l.checkLag) })
	l.settleCounts(o.topic)
}

// grow writes rows, calls between, and adds two partitions. It then deletes all those rows but the
// last few, and updates or deletes some of the rest of the table. The history gets only the changes
// of rows that outlive an operation, so the counts in between are not checked.
func (s *services) grow(table string, rows int, between func()) {
	first := (len(s.history) + 1) * 100_000
	var inserts, deletes []change
	for id := first; id < first+rows; id++ {
		inserts = append(inserts, change{input: table, id: id, amount: s.amount()})
		deletes = append(deletes, change{input: table, id: id, deleted: true})
	}
	passing := max(len(inserts)-survivors, 0)
	s.keep(s.anchors(table))
	s.send(inserts[:passing])
	s.keep(inserts[passing:])
	between()

	s.broker.AddPartitions(table, len(s.broker.PartitionInfos(table))+2)
	s.keep(s.anchors(table))
	s.keep(s.updates(table))
	slices.Reverse(deletes[:passing]) // a replay meets these deletes long before their rows
	s.send(deletes[:passing])
	// kfake never compacts the last batch of a partition, so further rows follow the tombstones.
	s.keep(s.rowInEachPartition(table, first+len(inserts)))
}

// updates changes or deletes about half of the rows of a table.
func (s *services) updates(table string) (updates []change) {
	for _, id := range slices.Sorted(maps.Keys(s.history.table(table))) {
		if id < firstAnchor && s.random.IntN(2) == 0 {
			updates = append(updates, change{input: table, id: id, amount: s.amount(), deleted: s.random.IntN(3) == 0})
		}
	}
	return updates
}

// settleCounts waits for the last rows of the queries over a table, and checks only those.
func (l *life) settleCounts(table string) {
	l.markRecomputing(table)
	l.settle()
}

func (l *life) markRecomputing(table string) {
	for _, name := range l.script.names() {
		if strings.Contains(queries[name].sql, table) {
			l.outputs[name].recomputing = true
		}
	}
	l.disturbed = true
}

// anchors returns a row for each empty partition of a table; see the comment of services.
func (s *services) anchors(table string) []change {
	all := s.broker.PartitionInfos(table)
	return slices.DeleteFunc(s.rowInEachPartition(table, firstAnchor), func(c change) bool {
		return all[partitionOf(c.id, len(all))].HighWatermark > 0
	})
}

// rowInEachPartition returns new rows of a table, with IDs from first on.
func (s *services) rowInEachPartition(table string, first int) (rows []change) {
	count, taken := len(s.broker.PartitionInfos(table)), s.history.table(table)
	for id := first; len(rows) < count; id++ {
		if _, exists := taken[id]; !exists && int(partitionOf(id, count)) == len(rows) {
			rows = append(rows, change{input: table, id: id, amount: s.amount()})
		}
	}
	return rows
}

func kafkaKey(id int) []byte { return fmt.Appendf(nil, `{"id":%d}`, id) }

func partitionOf(id, count int) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: kafkaKey(id)}, count))
}

// keep sends changes, and adds them to the history.
func (s *services) keep(changes []change) {
	s.send(changes)
	for _, c := range changes {
		s.history = append(s.history, s.stamp(c))
	}
}

// send writes changes of one growing table.
func (s *services) send(changes []change) {
	if len(changes) == 0 {
		return
	}
	table := changes[0].input
	count := len(s.broker.PartitionInfos(table))
	var records []kafkatest.Record
	for _, c := range changes {
		if c.deleted {
			s.deleted[table][c.id] = true
		} else {
			delete(s.deleted[table], c.id)
		}
		for _, value := range valuesOf(c) {
			records = append(records, kafkatest.Record{Partition: partitionOf(c.id, count), Key: kafkaKey(c.id), Value: value})
		}
	}
	s.broker.Produce(table, records...)
}

// valuesOf returns the values of the records of a change. Debezium follows a delete with a tombstone.
func valuesOf(c change) [][]byte {
	after := fmt.Appendf(nil, `{"id":%d,"amount":%d}`, c.id, c.amount)
	switch {
	case c.input == members && c.deleted:
		return [][]byte{nil}
	case c.input == members:
		return [][]byte{after}
	case c.deleted:
		return [][]byte{fmt.Appendf(nil, `{"op":"d","before":%s,"after":null}`, kafkaKey(c.id)), nil}
	}
	return [][]byte{fmt.Appendf(nil, `{"op":"u","before":null,"after":%s}`, after)}
}
