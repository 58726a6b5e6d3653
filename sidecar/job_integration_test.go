//go:build integration

package sidecar_test

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestJobOnKafka(t *testing.T) { acceptJob(t, kafkatest.Start(t).Endpoint) }

func TestFault35NewPartitionsOnKafka(t *testing.T) {
	acceptNewPartitions(t, kafkatest.Start(t).Endpoint)
}

func TestAnIdleJobOnKafka(t *testing.T) {
	e := kafkatest.Start(t).Endpoint
	acceptIdle(t, e, 2)
	acceptIdle(t, e, 0)
}
