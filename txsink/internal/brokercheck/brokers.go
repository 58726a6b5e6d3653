package brokercheck

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
)

// checkBrokers checks every broker, because any of them may become a coordinator or a leader. It
// reports false if a broker is refused because it does not verify transactional writes. If no
// broker responds, none is refused, so the result is true. But checkBrokers then records an error,
// so that Check fails.
func (p *checker) checkBrokers(ctx context.Context) bool {
	var (
		found    findings
		lastErr  error
		answered bool
	)
	for _, id := range p.cluster.BrokerIDs() {
		if err := p.checkBroker(ctx, id, &found); err != nil {
			lastErr = err
			found.add(strconv.Itoa(int(id)), false, "release and settings not checked: %s", kafka.Describe(err))
			continue
		}
		answered = true
	}
	// With only a warning here, a cluster that is too old would pass the check while it restarts.
	if !answered && lastErr != nil {
		p.unanswered(lastErr)
		return true
	}
	p.tell("broker", found)
	return !p.unverified
}

// unanswered records that no broker revealed its release.
func (p *checker) unanswered(err error) {
	tell := p.passing
	if kafka.Permanent(err) {
		tell = p.fault
	}
	tell("no broker reported its release: %w", err)
}

// metadataLevel43 is the level of the feature metadata.version that release 4.3 brought
// (org.apache.kafka.server.common.MetadataVersion, IBP_4_3_IV0).
const metadataLevel43 = 30

// checkBroker adds the findings about one broker. It fails if the broker does not respond.
func (p *checker) checkBroker(ctx context.Context, id int32, found *findings) error {
	release, err := p.cluster.Fingerprint(ctx, id)
	if err != nil {
		return err
	}
	name := strconv.Itoa(int(id))
	// A development cluster is a single local broker, which cannot follow advice on replication.
	if release.MetadataLevel == metadataLevel43 && !kafka.IsDevelopment(p.cluster.Brokers()) {
		found.add(name, false,
			"Kafka 4.3 may end a transaction without its marker in a partition that has no leader (KAFKA-20734); "+
				"Weir repairs its own, other producers do not: use replication factor 3 and min.insync.replicas 2")
	}
	s, err := p.cluster.BrokerSettings(ctx, id, maxTimeoutSetting, VerificationSetting, uncleanSetting)
	if errors.Is(err, sarama.ErrClusterAuthorizationFailed) {
		found.add(name, false, "settings not checked: %s; grant this user the DescribeConfigs ACL on the cluster",
			kafka.CodeName(sarama.ErrClusterAuthorizationFailed))
	} else {
		p.unread(fmt.Sprintf("the settings of broker %d were", id), err)
	}
	p.checkVerification(name, release.Verification, s[VerificationSetting], found)
	p.checkBrokerSettings(name, s, found)
	return nil
}

const (
	allowUnverifiedKey = "kafka.allow_unverified_transactions"
	unverifiedRisk     = "a delayed write can duplicate results, " +
		"or leave a hanging transaction that blocks read_committed consumers"
)

// checkVerification refuses a broker that is known not to verify transactional writes, and warns if
// that cannot be established. setting is the broker's VerificationSetting, or "" if it is unknown.
func (p *checker) checkVerification(broker string, v kafka.Verification, setting string, found *findings) {
	var cause, fix string
	switch {
	case setting == "false":
		cause, fix = VerificationSetting+" is false", "set it to true"
	// Only a broker that implements KIP-890 has the setting, so "true" is proof enough.
	case setting == "true", v == kafka.VerificationSupported:
		return
	case v == kafka.VerificationAbsent:
		cause, fix = "Apache Kafka before 3.6 does not verify transactional writes (KIP-890)",
			"exactly_once needs Kafka 3.6 or newer: upgrade the brokers"
	default:
		found.add(broker, false,
			"cannot establish that transactional writes are verified (KIP-890), as Apache Kafka does since 3.6; "+
				"if they are not, %s; ask the vendor before relying on exactly_once", unverifiedRisk)
		return
	}
	if p.opts.AllowUnverified {
		found.add(broker, false, "%s, so %s; continuing because %s is true", cause, unverifiedRisk, allowUnverifiedKey)
		return
	}
	p.unverified = true
	found.add(broker, true,
		"%s, so %s; %s, or set checkpoint.guarantee to at_least_once, or accept the risk with %s: true",
		cause, unverifiedRisk, fix, allowUnverifiedKey)
}

// checkBrokerSettings refuses a broker whose longest transaction timeout is below the job's, and
// warns of unclean leader election.
func (p *checker) checkBrokerSettings(broker string, s kafka.Settings, found *findings) {
	longest, err := strconv.ParseInt(s[maxTimeoutSetting], 10, 64)
	if want := p.opts.TransactionTimeout; err == nil && longest < want.Milliseconds() {
		found.add(broker, true, "%s is %d (%v), kafka.transaction_timeout is %v; raise the first or lower the second",
			maxTimeoutSetting, longest, duration.Format(time.Duration(longest)*time.Millisecond), duration.Format(want))
	}
	if s[uncleanSetting] == "true" {
		found.add(broker, false, "%s is true: a replica that has missed committed results may become leader; "+
			"set it to false", uncleanSetting)
	}
}
