package consumer_test

import (
	"testing"

	"github.com/rcrowley/go-metrics"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	metrics.UseNilMetrics = true // the meters of sarama share a ticker, which would stop the virtual clock
	goleak.VerifyTestMain(m)
}
