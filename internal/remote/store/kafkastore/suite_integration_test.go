//go:build integration

package kafkastore_test

import (
	"testing"

	"github.com/weirstream/weir/internal/remote/store/kafkastore"
)

func TestSuiteOnKafka(t *testing.T) {
	k := kafkastore.CompactingKafka(t)
	runSuite(t, k.Brokers(), func() string { return kafkastore.CompactingTopic(k) })
}
