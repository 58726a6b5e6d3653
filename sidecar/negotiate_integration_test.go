//go:build integration

package sidecar_test

import (
	"testing"

	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestOlderRequestVersionsOnKafka(t *testing.T) {
	for name, p := range products() {
		t.Run(name, func(t *testing.T) {
			k := kafkatest.Proxied(t)
			k.Proxy(1).Emulate(p.profile)
			b := newBench(t, k.Endpoint, statestore.Memory)
			b.settings.Kafka.Brokers = k.ProxyBrokers()
			acceptProduct(t, b, p)

			// An upgrade of the brokers gives the topics IDs, which is no loss.
			k.Proxy(1).Emulate(nil)
			b.process(100)
			b.check()
			if rejected := k.Proxy(1).Rejected(); len(rejected) > 0 {
				t.Errorf("requests outside the profile: %v", rejected)
			}
		})
	}
}
