package life

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/tests/kafkatest"
)

const (
	countryCount  = 3 * partitions
	customerCount = 12
	// note is a large value, which Debezium leaves out of an update.
	note = "a long text"
)

func regionOf(country int) int { return country / 3 }

// services write the inputs. Each write waits for its acknowledgement.
//
// The first key of each partition is never written again. Unlike Kafka, kfake would otherwise raise
// the start offset when it compacts the topic.
type services struct {
	broker      *broker
	random      *rand.Rand
	history     history
	ordersTopic string
	// offsets has the offset of the last order of each partition.
	offsets [partitions]int64
	// gone has the customers that the database has lost, although the history has no delete.
	gone map[int]bool
	// inTopic has the last record of each customer in the present topic.
	inTopic map[int]change
	// deleted has the IDs of the deleted rows of each growing table.
	deleted map[string]map[int]bool
}

// open writes the first rows of the tables.
func (s *services) open() {
	s.gone, s.inTopic = map[int]bool{}, map[int]change{}
	s.deleted = map[string]map[int]bool{members: {}, visitors: {}}
	for id := range countryCount {
		s.write(change{input: countries, id: id})
	}
	for id := range customerCount {
		s.write(s.newCustomer(id))
	}
	s.orderInEachPartition()
}

// trade makes count requests, with pauses of up to maxPause.
func (s *services) trade(count int, maxPause time.Duration) {
	for range count {
		s.serveRequest()
		time.Sleep(time.Duration(s.random.Int64N(int64(maxPause))))
	}
	s.orderInEachPartition()
}

func (s *services) serveRequest() {
	customer := s.anyID(customerCount)
	order := len(s.history)/20*4 + s.anyID(partitions+4) // an order has several events
	gap := time.Duration(s.random.IntN(2)*30) * time.Millisecond
	switch s.random.IntN(8) {
	case 0, 1:
		s.write(s.newCustomer(customer))
		time.Sleep(gap)
		s.order(order, customer)
	case 2:
		update := s.newCustomer(customer)
		s.order(order, customer)
		time.Sleep(30*time.Millisecond + time.Duration(update.amount%2*70)*time.Millisecond)
		s.write(update)
	case 3:
		s.order(order, customer)
		time.Sleep(gap + time.Millisecond)
		s.write(change{input: customers, id: customer, deleted: true})
	case 4:
		for range 3 {
			s.order(order, s.anyID(customerCount))
		}
	case 5:
		for range 3 {
			s.write(s.newCustomer(customer))
		}
	case 6:
		s.write(change{input: countries, id: s.anyID(countryCount)})
	case 7:
		s.write(change{input: fees, id: len(s.history), amount: s.amount()})
	}
}

// inTransaction calls meanwhile while a transaction hides the new customers of one partition.
func (s *services) inTransaction(commits bool, meanwhile func()) {
	txn := s.broker.Transactional("service").Begin()
	first, c := len(s.history), s.stamp(s.newCustomer(s.anyID(customerCount)))
	r := s.encode(c)
	txn.Write(customers, kafkatest.Record{Partition: r.Partition, Key: r.Key, Value: r.Value})
	end := txn.Abort
	if commits {
		s.record(c)
		end = txn.Commit
	}

	meanwhile()
	end()
	for i, hidden := range s.history[first:] {
		if hidden.input == customers && hidden.id%partitions == c.id%partitions {
			s.history[first+i].readableAfter = len(s.history)
		}
	}
	s.order(s.anyID(partitions+4), c.id)
}

func (s *services) anyID(end int) int { return partitions + s.random.IntN(end-partitions) }
func (s *services) amount() int       { return 1 + s.random.IntN(99) }

// newCustomer draws a row. The customers of a country share a partition, as the orders of a shop do.
func (s *services) newCustomer(id int) change {
	country := s.random.IntN(countryCount/partitions)*partitions + id%partitions
	return change{input: customers, id: id, country: country, amount: s.amount()}
}

func (s *services) order(id, customer int) {
	s.offsets[id%partitions] = s.write(change{
		input: orders, id: id, customer: customer, country: s.random.IntN(countryCount), amount: s.amount(),
	})
}

// orderInEachPartition advances the watermark, with orders that have only one event.
func (s *services) orderInEachPartition() {
	for range partitions {
		s.order(1_000_000+len(s.history), s.random.IntN(customerCount))
	}
}

func (s *services) stamp(c change) change {
	c.seq = len(s.history) + 1
	c.readableAfter = c.seq
	c.at = time.Now().UTC().Truncate(time.Millisecond)
	c.totalsSeen = len(s.broker.records("totals"))
	return c
}

func (s *services) write(c change) (offset int64) {
	c = s.stamp(c)
	r := s.encode(c)
	s.produce(r)
	s.record(c)
	return r.Offset
}

func (s *services) produce(r *kgo.Record) {
	must(s.broker.t, s.broker.client.ProduceSync(s.broker.t.Context(), r).FirstErr())
}

func (s *services) record(c change) {
	s.history = append(s.history, c)
	if c.input == customers {
		delete(s.gone, c.id)
		s.inTopic[c.id] = c
	}
}

func (s *services) encode(c change) *kgo.Record {
	r := &kgo.Record{Topic: c.input, Partition: int32(c.id % partitions), Key: fmt.Appendf(nil, `{"id":%d}`, c.id)}
	switch {
	case c.input == orders:
		r.Topic = s.ordersTopic
		r.Value = fmt.Appendf(nil, `{"id":%d,"seq":%d,"shop":%d,"customer":%d,"country":%d,"amount":%d,"ts":%q}`,
			c.id, c.seq, c.shop(), c.customer, c.country, c.amount, c.at.Format("2006-01-02 15:04:05.000"))
	case c.input == fees:
		r.Value = fmt.Appendf(nil, `{"id":%d,"amount":%d}`, c.id, c.amount)
	case c.deleted:
		r.Value = fmt.Appendf(nil, `{"op":"d","before":%s,"after":null}`, r.Key)
	case c.input == countries:
		r.Value = fmt.Appendf(nil, `{"op":"u","before":null,"after":{"id":%d,"seq":%d,"region":%d}}`,
			c.id, c.seq, regionOf(c.id))
	default:
		op, text := "c", note
		if _, exists := s.history.table(customers)[c.id]; exists && !s.gone[c.id] {
			op, text = "u", "__debezium_unavailable_value"
		}
		r.Value = fmt.Appendf(nil, `{"op":%q,"before":null,"after":%s}`, op, c.customerRow(text))
	}
	return r
}

func (c change) customerRow(note string) string {
	return fmt.Sprintf(`{"id":%d,"code":%[1]d,"seq":%d,"country":%d,"amount":%d,"note":%q}`,
		c.id, c.seq, c.country, c.amount, note)
}
