//go:build integration

package cli

import (
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestRedriveOnKafka(t *testing.T) {
	acceptRedrive(t, newRigOn(t, kafkatest.Start(t).Endpoint), 200, 4)
}
