package sales

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/tool/verify"
)

// Topics names the two inputs and the output. All have the same number of partitions.
type Topics struct {
	Products, Orders, Sales string
}

// Check writes the inputs and judges the output. One goroutine uses it.
type Check struct {
	topics     Topics
	partitions int32
	producer   sarama.SyncProducer
	output     *verify.Tail
	random     *rand.Rand
	want       fold
}

// Start connects to the cluster and writes the table of products. The job must start afterwards,
// so that its lookups find every product.
func Start(brokers []string, conf *sarama.Config, t Topics, partitions int32) (*Check, error) {
	output, err := verify.NewTail(brokers, conf, t.Sales)
	if err != nil {
		return nil, err
	}
	ordered := verify.Idempotent(conf)
	ordered.Producer.Partitioner = sarama.NewManualPartitioner
	producer, err := sarama.NewSyncProducer(brokers, ordered)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connecting to %v: %w", brokers, err), output.Close())
	}
	c := &Check{
		topics: t, partitions: partitions, producer: producer, output: output,
		random: rand.New(rand.NewPCG(1, 2)), want: fold{},
	}
	if err := c.writeProducts(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close ends the connections.
func (c *Check) Close() error { return errors.Join(c.producer.Close(), c.output.Close()) }

func (c *Check) writeProducts() error {
	var rows []*sarama.ProducerMessage
	for p := range int32(products) {
		rows = append(rows, &sarama.ProducerMessage{
			Topic: c.topics.Products, Partition: p % c.partitions, Key: sarama.StringEncoder(productKey(int(p))),
			Value: sarama.StringEncoder(fmt.Sprintf(`{"category":%q}`, categoryOf(int(p)))),
		})
	}
	return c.send(c.topics.Products, rows)
}

func (c *Check) send(topic string, records []*sarama.ProducerMessage) error {
	if err := c.producer.SendMessages(records); err != nil {
		return fmt.Errorf("writing to %s: %w", topic, err)
	}
	return nil
}

// Every partition gets ordersPerTick orders at each tick.
const (
	tick          = 100 * time.Millisecond
	ordersPerTick = 5
)

// Run writes orders, and then waits until the output has all their windows. feed is how long it
// writes, and drain is how long it waits at most. If the wait fails, the verdict still tells what is
// missing.
func (c *Check) Run(ctx context.Context, feed, drain time.Duration) (Verdict, error) {
	if err := c.writeOrders(ctx, feed); err != nil {
		return Verdict{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, drain)
	defer cancel()
	judged := newComparison(c.want)
	for judged.verdict.Lost > 0 || !c.output.Drained() {
		batches, err := c.output.Poll(ctx)
		if err != nil {
			return judged.verdict, fmt.Errorf("%d windows are missing in %s: %w", judged.verdict.Lost, c.topics.Sales, err)
		}
		for _, b := range batches {
			for _, r := range b.Records {
				judged.add(r.Key, r.Value)
			}
		}
	}
	return judged.verdict, nil
}

// writeOrders takes event times from the monotonic clock, so that a step of the wall clock makes no
// order late.
func (c *Check) writeOrders(ctx context.Context, feed time.Duration) error {
	start, ticker := time.Now(), time.NewTicker(tick)
	defer ticker.Stop()
	for {
		elapsed := time.Since(start)
		now := start.Add(elapsed).UnixMilli()
		if err := c.send(c.topics.Orders, c.orders(now)); err != nil {
			return err
		}
		if elapsed >= feed {
			return c.send(c.topics.Orders, c.closingOrders(now))
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// orders returns the orders of one tick, out of order, and adds them to the expected totals.
func (c *Check) orders(now int64) (records []*sarama.ProducerMessage) {
	for i := range c.partitions * ordersPerTick {
		product, cents, at := c.random.IntN(products), 100+c.random.Int64N(9900), now-c.random.Int64N(Disorder.Milliseconds())
		c.want.add(product, cents, at)
		records = append(records, c.order(i%c.partitions, productKey(product), cents, at))
	}
	return records
}

// closingOrders move the watermark of every partition past the last window. Their product is not in
// the table, so the join drops them.
func (c *Check) closingOrders(now int64) (records []*sarama.ProducerMessage) {
	for p := range c.partitions {
		records = append(records, c.order(p, "none", 0, now+(2*WindowSize+Disorder).Milliseconds()))
	}
	return records
}

func (c *Check) order(partition int32, product string, cents, at int64) *sarama.ProducerMessage {
	return &sarama.ProducerMessage{
		Topic: c.topics.Orders, Partition: partition,
		Value: sarama.StringEncoder(fmt.Sprintf(`{"product":%q,"cents":%d,"at":%d}`, product, cents, at)),
	}
}
