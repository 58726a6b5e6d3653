package life

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// In these incidents, the database loses customers, and no record deletes them. The history describes
// what the job has read, so it gets their deletes only when a rebuild reloads the table. Until then
// they are in services.gone.

var (
	recreatedTopic = incident{
		usage: "percent= [interrupted] [seed=]", perform: (*life).recreate,
		menu: []string{"recreate percent={10..90} {interrupted|} seed={1..999}\n{trade TRAFFIC|}\nverify ROLL"},
	}
	newSnapshot = incident{
		usage: "percent= [interrupted] [seed=]", perform: (*life).snapshot,
		menu: []string{
			"snapshot percent={0|{10..90}|{10..90}} {interrupted|} seed={1..999}\n{trade TRAFFIC|}\nverify ROLL",
		},
	}
	truncatedTable = incident{
		usage: "[skipped] [seed=]", perform: (*life).truncate,
		menu: []string{"truncate {skipped|} seed={1..999}\n{trade TRAFFIC|}\nverify ROLL"},
	}
)

// recreate replaces the topic of the customers while the job is down.
func (l *life) recreate(o operation) {
	l.settle()
	l.damage.lostInput, l.disturbed = true, true
	l.job.stopAll()
	l.broker.Endpoint.DeleteTopic(customers)
	l.broker.CreateExactTopic(customers, partitions)
	l.broker.client.PurgeTopicsFromProducing(customers)
	l.watcher.consumer.PurgeTopicsFromConsuming(customers) // its pattern then finds the new topic
	l.watcher.recreated.Store(true)
	clear(l.services.inTopic)

	l.services.takeSnapshot(o)
	l.job.start(l.script, l.acceptRecreated(customers))
	l.settle()
}

func (l *life) snapshot(o operation) {
	l.damage.lostInput = true
	l.services.takeSnapshot(o)
}

// truncate empties the table, and inserts a few rows. With the word skipped, Debezium leaves the event
// out, and misses those inserts too, so that it needs a new snapshot.
func (l *life) truncate(o operation) {
	s := l.services
	s.lose(100)
	var rows []change
	for id := range 3 {
		rows = append(rows, s.newCustomer(id))
	}
	if o.has("skipped") {
		l.damage.lostInput = true
		s.writeSnapshot(rows, len(rows))
		return
	}

	time.Sleep(time.Millisecond)
	s.produce(&kgo.Record{
		Topic: customers, Partition: s.random.Int32N(partitions),
		Value: fmt.Appendf(nil, `{"op":"t","before":null,"after":null,"ts_ms":%d}`, time.Now().UnixMilli()),
	})
	time.Sleep(time.Millisecond)
	for _, c := range rows {
		s.write(c)
	}
}

// lose takes a share of the customers out of the database, and returns the others.
func (s *services) lose(percent int) (rest []change) {
	rows := s.history.table(customers)
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		if s.gone[id] || s.random.IntN(100) < percent {
			s.gone[id] = true
		} else {
			rest = append(rest, rows[id])
		}
	}
	return rest
}

// takeSnapshot loses rows, and writes the others. With the word interrupted, an earlier snapshot has
// first written a half of all rows.
func (s *services) takeSnapshot(o operation) {
	if o.has("interrupted") {
		all := s.lose(0)
		s.writeSnapshot(all, len(all)/2)
	}
	rows := s.lose(o.numbers["percent"])
	if len(rows) == 0 { // the snapshot of an empty table leaves no trace
		rows = append(rows, s.newCustomer(0))
	}
	s.writeSnapshot(rows, len(rows))
}

// writeSnapshot writes the first count rows of a snapshot, with the marks of Debezium.
func (s *services) writeSnapshot(rows []change, count int) {
	time.Sleep(time.Millisecond)
	position := len(s.history)
	for i, c := range rows[:count] {
		mark := "true"
		if i == len(rows)-1 {
			mark = "last_in_data_collection"
		} else if i == 0 {
			mark = "first_in_data_collection"
		}

		c = s.stamp(c)
		r := s.encode(c)
		r.Value = fmt.Appendf(nil, `{"op":"r","source":{"snapshot":%q,"lsn":%d},"ts_ms":%d,"after":%s}`,
			mark, position, c.at.UnixMilli(), c.customerRow(note))
		s.produce(r)
		s.record(c)
	}
	time.Sleep(time.Millisecond)
}

// truth returns the history with the deletes that never came.
func (s *services) truth() history {
	h := slices.Clone(s.history)
	for _, id := range slices.Sorted(maps.Keys(s.gone)) {
		h = append(h, deletion(id, len(h)+1))
	}
	return h
}

func deletion(id, seq int) change {
	return change{input: customers, id: id, deleted: true, seq: seq, readableAfter: seq}
}

// expectReload tells the references that a rebuild is about to delete the lost customers.
func (l *life) expectReload() {
	l.counts["reloaded rows"] += len(l.services.gone)
	l.services.history = l.services.truth()
	clear(l.services.gone)
	l.expectOtherCustomers()
}

func (l *life) expectOtherCustomers() {
	for _, o := range l.outputs {
		o.recomputing = o.recomputed
	}
}

// forgetReloads tells the references that a rebuild is about to read the whole present topic of the
// customers, and nothing else. Reloaded rows then come back, and those of a deleted topic go away.
func (l *life) forgetReloads() {
	s := l.services
	inJob := s.history.table(customers)
	for _, id := range slices.Sorted(maps.Keys(s.gone)) {
		if _, found := s.inTopic[id]; !found {
			s.history = append(s.history, deletion(id, len(s.history)+1))
			delete(s.gone, id)
			l.expectOtherCustomers()
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.inTopic)) {
		c := s.inTopic[id]
		if _, found := inJob[id]; !found && !c.deleted {
			c.readableAfter = len(s.history) + 1
			s.history, s.gone[id] = append(s.history, c), true
			l.counts["returned rows"]++
			l.expectOtherCustomers()
		}
	}
}

// requireReload fails if a repair command would leave lost customers in the results.
func (l *life) requireReload(command string) {
	if len(l.services.gone) == 0 || l.outputs["residents"] == nil || strings.Contains(command, "--reload") {
		return
	}
	if wrong, _ := l.wrongRows("residents"); wrong > 0 {
		l.t.Fatalf("%d rows have lost customers, but weir verify advises %q", wrong, command)
	}
}

// checkReloaded requires that a reload has ended the damage for which the job has advised one.
func (l *life) checkReloaded() {
	l.job.await(func() error {
		s, err := l.job.status(l.t.Context(), l.job.instances[0])
		if err == nil && slices.ContainsFunc(s.Damage, func(d jobstatus.Damage) bool { return d.Reload == customers }) {
			return fmt.Errorf("the reload has left damage: %+v", s.Damage)
		}
		return err
	})
}
