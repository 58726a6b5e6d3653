//go:build integration

package sidecar_test

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestJobOnKafka(t *testing.T) { acceptJob(t, kafkatest.Start(t).Run) }

func TestFault35NewPartitionsOnKafka(t *testing.T) {
	acceptNewPartitions(t, kafkatest.Start(t).Endpoint)
}

func TestPatternOnKafka(t *testing.T) { acceptPattern(t, kafkatest.Start(t).Endpoint) }

func TestTableFileOnKafka(t *testing.T) { acceptTableFile(t, kafkatest.Start(t).Endpoint) }

func TestTopicFromOnKafka(t *testing.T) { acceptTopicFrom(t, kafkatest.Start(t).Endpoint) }

func TestAnIdleJobOnKafka(t *testing.T) {
	e := kafkatest.Start(t).Endpoint
	acceptIdle(t, e, 2)
	acceptIdle(t, e, 0)
}

func TestReadsOnKafka(t *testing.T) {
	acceptReads(t, kafkatest.Start(t).Endpoint, func(g *ensemble, _ []*stateClient) func() {
		g.produce(100)
		return func() {}
	})
}

func TestUntilATimeOnKafka(t *testing.T) { acceptUntilTime(t, kafkatest.Start(t).Endpoint) }
