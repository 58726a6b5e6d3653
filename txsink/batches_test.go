package txsink

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// A recovery may search an output for a marker, back to the start of its log.
func TestARecoveryReadsTieredStorage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := kafkatest.Fake(t, kfake.NumBrokers(1), kafkatest.HeldFetches())
		k.CreateExactTopic("out", 1)
		k.Produce("out", kafkatest.Record{Value: []byte("old")})
		k.MoveToTieredStorage("out", 8*time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cluster, err := kafka.Open(ctx, kafka.Options{Brokers: k.Brokers(), Network: virtual.NetworkOf(t)}, "out")
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()

		batches := 0
		all := offsetRange{TopicPartition: kafka.TopicPartition{Topic: "out"}, end: 1}
		err = NewTransactions(cluster, TransactionOptions{Job: "job"}).eachBatch(ctx, all, func(*wire.Batch, bool) error {
			batches++
			return nil
		})
		if err != nil || batches != 1 {
			t.Errorf("%d batches are read: %v", batches, err)
		}
	})
}
