//go:build integration

package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/tests/kafkatest"
)

// TestShortSASLSessionsAreRenewed makes requests without retries on busy and idle connections. The
// broker closes a connection on which it reads a request after the session has expired.
func TestShortSASLSessionsAreRenewed(t *testing.T) {
	const lifetime = 4 * time.Second
	s := kafkatest.Secure(t, kafkatest.Properties(fmt.Sprint("connections.max.reauth.ms=", lifetime.Milliseconds())))
	topic := s.CreateTopic("session", 1)
	requests := map[kafka.Purpose]func(*kafka.Conn) (any, error){
		kafka.Control: func(c *kafka.Conn) (any, error) { return c.DescribeCluster(&sarama.DescribeClusterRequest{}) },
		kafka.Produce: func(c *kafka.Conn) (any, error) { return c.ProduceAndWait(&wire.ProduceRequest{Timeout: 1000}) },
		kafka.Fetch: func(c *kafka.Conn) (any, error) {
			return c.Fetch(&wire.FetchRequest{
				MaxWait: 100, MaxBytes: 1, Partitions: []wire.FetchPartition{{Topic: topic, LeaderEpoch: -1, MaxBytes: 1}},
			})
		},
	}
	var all errgroup.Group
	for mechanism, pause := range map[string]time.Duration{
		"PLAIN": 20 * time.Millisecond, "SCRAM-SHA-256": lifetime + time.Second,
	} {
		c, err := kafka.Open(t.Context(), kafka.Options{
			Brokers: s.LoginTLS, TLS: kafka.TLS{Enable: true, CA: s.CA, ServerName: "localhost"},
			SASL: kafka.SASL{Mechanism: mechanism, Username: kafkatest.User, Password: kafkatest.Password},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		for purpose, request := range requests {
			all.Go(func() error {
				for began := time.Now(); ; time.Sleep(pause) {
					if _, err := kafka.CallConn(t.Context(), c, purpose, c.Brokers()[0], request); err != nil {
						return fmt.Errorf("%v connection with %s after %v: %w", purpose, mechanism, time.Since(began), err)
					}
					if time.Since(began) > 2*lifetime {
						return nil
					}
				}
			})
		}
	}
	if err := all.Wait(); err != nil {
		t.Error(err)
	}
}
