package txsink

import (
	"context"
	"errors"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/txsink/internal/brokercheck"
)

var errUnverifiedWrite = errors.New(
	"a write that arrived after its transaction had ended left a hanging transaction here, " +
		"because a broker does not verify transactional writes (KIP-890); " +
		"abort it with kafka-transactions.sh (find-hanging, then abort), " +
		"and use Kafka 3.6 or newer with " + brokercheck.VerificationSetting + "=true")

// acceptsLateWrites reports whether any broker is known not to verify that a transactional write
// belongs to an open transaction (KIP-890). A broker that cannot be asked does not count.
//
// Without that verification, a witness that hangs in the ledger need not have lost its marker. It
// may have arrived after the end of its transaction, and even after newer witnesses. Committing it
// could make an old checkpoint look like the latest, so repairLedger fails with errUnverifiedWrite
// instead of writing a marker.
func (t *Transactions) acceptsLateWrites(ctx context.Context) bool {
	for _, id := range t.cluster.BrokerIDs() {
		release, err := t.cluster.Fingerprint(ctx, id)
		if err != nil {
			continue
		}
		s, _ := t.cluster.BrokerSettings(ctx, id, brokercheck.VerificationSetting) // needs an optional ACL
		if release.Verification == kafka.VerificationAbsent || s[brokercheck.VerificationSetting] == "false" {
			return true
		}
	}
	return false
}
