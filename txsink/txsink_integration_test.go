//go:build integration

package txsink_test

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestTransactionsOnKafka(t *testing.T) { acceptTransactions(t, kafkatest.Start(t).Run) }

func TestTransactionsOnThreeNodes(t *testing.T) {
	acceptTransactions(t, kafkatest.Start(t, kafkatest.Nodes(3)).Run)
}

func TestAdministrationOnKafka(t *testing.T) { acceptAdministration(t, kafkatest.Start(t).Run) }

func TestALateInitProducerIDOnKafka(t *testing.T) { acceptLateInit(t, kafkatest.Start(t).Endpoint) }

func TestGroupOnKafka(t *testing.T) {
	e := kafkatest.Start(t).Endpoint
	// The first group of a cluster waits for __consumer_offsets to be made, longer than a commit would.
	newGroupStand(t, e).wantShown(-1)
	acceptGroup(t, e.Run)
}
