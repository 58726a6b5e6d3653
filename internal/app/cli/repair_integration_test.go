//go:build integration

package cli

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestRepairsOnKafka(t *testing.T) {
	t.Run("rollback", func(t *testing.T) { rollBackWrongSums(t, kafkatest.Start(t).Endpoint) })
	t.Run("rebuild", func(t *testing.T) { rebuildAtRandom(t, kafkatest.Start(t).Endpoint, 1) })
}
