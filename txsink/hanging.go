package txsink

import (
	"context"
	"errors"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/txsink/internal/brokercheck"
)

var errUnverifiedWrite = errors.New("a write that arrived after its transaction had ended left a hanging transaction here, " +
	"because a broker does not verify transactional writes (KIP-890); abort it with kafka-transactions.sh (find-hanging, then abort), " +
	"and use Kafka 3.6 or newer with " + brokercheck.VerificationSetting + "=true")

// hangingCause returns the explanation for a hanging transaction in the ledger that fits the
// cluster's brokers.
func (t *Transactions) hangingCause(ctx context.Context) error {
	for _, id := range t.cluster.BrokerIDs() {
		release, err := t.cluster.Fingerprint(ctx, id)
		if err != nil {
			continue
		}
		s, _ := t.cluster.BrokerSettings(ctx, id, brokercheck.VerificationSetting) // needs an optional ACL
		if release.Verification == kafka.VerificationAbsent || s[brokercheck.VerificationSetting] == "false" {
			return errUnverifiedWrite
		}
	}
	return errLostMarker
}
