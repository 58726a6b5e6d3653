package verify

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// Feeder writes generated views to a topic, at a steady rate and with an idempotent producer, so
// that the views of a user stay in order through retries.
type Feeder struct {
	topic    string
	producer sarama.AsyncProducer
	// Sent and Acknowledged count records.
	Sent, Acknowledged atomic.Int64
	// Backlogged reports whether the job under test or its checker has fallen too far behind. It is
	// optional, and must be set before Feed. While it reports true, Feed writes only one view per
	// feedTick, and does not make up for that later. It does not pause, because an idle job takes
	// no checkpoints.
	Backlogged func() bool
	// failed delivers the first error of a write, once the producer is closed.
	failed chan error
}

// Idempotent returns a copy of conf for a producer that writes each record once and in order, also
// while brokers restart.
func Idempotent(conf *sarama.Config) *sarama.Config {
	c := *conf
	c.Producer.RequiredAcks, c.Producer.Idempotent, c.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	c.Producer.Retry.Max, c.Producer.Retry.Backoff = 300, 200*time.Millisecond
	c.Producer.Return.Successes, c.Producer.Return.Errors = true, true
	c.Producer.Flush.Frequency, c.Producer.Flush.MaxMessages = 5*time.Millisecond, 1000
	return &c
}

// NewFeeder connects to the cluster.
func NewFeeder(brokers []string, conf *sarama.Config, topic string) (*Feeder, error) {
	producer, err := sarama.NewAsyncProducer(brokers, Idempotent(conf))
	if err != nil {
		return nil, fmt.Errorf("connecting to %v: %w", brokers, err)
	}
	f := &Feeder{topic: topic, producer: producer, failed: make(chan error, 1)}
	go f.acknowledge()
	return f, nil
}

// acknowledge counts the acknowledged records until the producer is closed. It then passes the
// first error, if any, to f.failed.
func (f *Feeder) acknowledge() {
	defer close(f.failed)
	successes, failures := f.producer.Successes(), f.producer.Errors()
	var first error
	for successes != nil || failures != nil {
		select {
		case _, ok := <-successes:
			if !ok {
				successes = nil
				continue
			}
			f.Acknowledged.Add(1)
		case e, ok := <-failures:
			if !ok {
				failures = nil
				continue
			}
			if first == nil {
				first = fmt.Errorf("writing to %s: %w", f.topic, e.Err)
			}
		}
	}
	if first != nil {
		f.failed <- first
	}
}

const feedTick = 10 * time.Millisecond

// Feed writes rate views per second from g, until ctx ends or count views are sent. 0 means no
// limit for either. It then closes the producer, and returns nil once all sent views are
// acknowledged.
func (f *Feeder) Feed(ctx context.Context, g *Generator, rate, count int) error {
	start, tick := time.Now(), time.NewTicker(feedTick)
	defer tick.Stop()
	// The rate is measured from start, which a backlog resets. before is the number of views that
	// were sent up to that reset.
	before := 0
	for sent := 0; count == 0 || sent < count; sent++ {
		if f.Backlogged != nil && f.Backlogged() {
			<-tick.C
			start, before = time.Now(), sent+1
		}
		// Wait while the views that were sent are ahead of the rate.
		for rate > 0 && float64(sent-before) >= time.Since(start).Seconds()*float64(rate) && ctx.Err() == nil {
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil {
			break
		}
		key, value := g.Next()
		f.producer.Input() <- &sarama.ProducerMessage{
			Topic: f.topic, Key: sarama.ByteEncoder(key), Value: sarama.ByteEncoder(value),
		}
		f.Sent.Add(1)
	}
	return f.close()
}

// close waits for the result of every write, and returns the first error.
func (f *Feeder) close() error {
	f.producer.AsyncClose()
	return <-f.failed
}
