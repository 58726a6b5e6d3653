//go:build integration

package sidecar_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestConsumerGroupsOnKafka(t *testing.T) {
	e := kafkatest.Start(t).Endpoint
	acceptConsumerGroups(t, e)
	t.Run("AStartAtItsOffsets", func(t *testing.T) { acceptGroupStart(t, e) })
	t.Run("AMemberOfTheConsumerProtocol", func(t *testing.T) {
		if kafkatest.ReleaseBefore(t, 4, 0) {
			t.Skip("KIP-848 needs Kafka 4.0")
		}
		b := newBench(t, e, statestore.Memory)
		leave := e.JoinGroup(b.settings.Group, b.in, kgo.ServerSideBalancer())
		b.wantGroupLeftAlone()
		leave()
		b.wantGroupLeftAlone()
	})
}
