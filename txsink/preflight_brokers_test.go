package txsink_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

func transactional() txsink.PreflightOptions {
	return txsink.PreflightOptions{Ledger: "ledger", TransactionTimeout: time.Minute, Transactional: true}
}

func containing(lines []string, part string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.Contains(line, part) })
}

// poseAs35 makes one node advertise the APIs of Apache Kafka 3.5 in ZooKeeper mode.
func poseAs35(f *kafkatest.FakeCluster, node int32) {
	f.ControlKey(kmsg.ApiVersions.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		if f.CurrentNode() != node {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.ApiVersionsResponse)
		kversion.V3_5_0().EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
		return resp, nil, true
	})
}

// denyDescribeConfigs refuses every DescribeConfigs request, as a broker does without the ACL.
func denyDescribeConfigs(f *kafkatest.FakeCluster) {
	f.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, asked := range r.(*kmsg.DescribeConfigsRequest).Resources {
			code := kerr.ClusterAuthorizationFailed.Code
			if asked.ResourceType == kmsg.ConfigResourceTypeTopic {
				code = kerr.TopicAuthorizationFailed.Code
			}
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
				ErrorCode: code, ResourceType: asked.ResourceType, ResourceName: asked.ResourceName,
			})
		}
		return resp, nil, true
	})
}

func TestOneBrokerBefore36RefusesExactlyOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		poseAs35(f, 1)
		denyDescribeConfigs(f)
		cluster, o := openKnowing(t, f.Endpoint, f.Brokers()), transactional()

		_, err := txsink.Preflight(t.Context(), cluster, o)
		if unready := (*txsink.UnreadyError)(nil); err == nil || errors.As(err, &unready) ||
			strings.Contains(err.Error(), "\n") {
			t.Fatalf("want one lasting error, got %v", err)
		}
		for _, want := range []string{
			"broker 1: ", "Kafka 3.6 or newer", "at_least_once", "kafka.allow_unverified_transactions",
		} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q is missing in: %v", want, err)
			}
		}
		if _, err := cluster.Topic(t.Context(), o.Ledger); err == nil {
			t.Error("a ledger was created on the refused cluster")
		}

		if warnings, err := txsink.Preflight(t.Context(), cluster, txsink.PreflightOptions{}); err != nil ||
			len(warnings) > 0 {
			t.Errorf("at least once: %q, %v", warnings, err)
		}

		o.AllowUnverified = true
		warnings, err := txsink.Preflight(t.Context(), cluster, o)
		if err != nil || len(containing(warnings, "KIP-890")) != 1 {
			t.Errorf("with the risk accepted: %q, %v", warnings, err)
		}
		if len(containing(warnings, "DescribeConfigs ACL on the cluster")) != 1 ||
			len(containing(warnings, "DescribeConfigs ACL on the job's topics")) == 0 {
			t.Errorf("the warnings do not name the missing ACLs: %q", warnings)
		}
	})
}

func TestCompatibleBrokersAreNotRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		capped := kversion.Stable()
		for key, version := range map[kmsg.Key]int16{
			kmsg.Produce: 7, kmsg.Fetch: 11, kmsg.InitProducerID: 3, kmsg.AddPartitionsToTxn: 3,
		} {
			capped.SetMaxKeyVersion(key.Int16(), version)
		}
		for name, c := range map[string]struct {
			versions *kversion.Versions
			warnings int
		}{
			"newest": {kversion.Stable(), 0}, "capped": {capped, 0}, "versions of 3.5": {kversion.V3_5_0(), 1},
			"versions of 3.0": {kversion.V3_0_0(), 1},
		} {
			f := kafkatest.Fake(t, kfake.MaxVersions(c.versions))
			warnings, err := txsink.Preflight(t.Context(), openKnowing(t, f.Endpoint, f.Brokers()), transactional())
			if err != nil || len(containing(warnings, "brokers 0, 1, 2: cannot establish")) != c.warnings ||
				len(containing(warnings, "KIP-890")) != c.warnings {
				t.Errorf("%s: %q, %v", name, warnings, err)
			}
		}
	})
}

func TestDisabledVerificationIsRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t, kfake.BrokerConfigs(map[string]string{"transaction.partition.verification.enable": "false"}))
		cluster, o := openKnowing(t, f.Endpoint, f.Brokers()), transactional()
		if _, err := txsink.Preflight(t.Context(), cluster, o); err == nil ||
			!strings.Contains(err.Error(), "set it to true") {
			t.Errorf("refused with %v", err)
		}
		o.AllowUnverified = true
		if _, err := txsink.Preflight(t.Context(), cluster, o); err != nil {
			t.Errorf("with the risk accepted: %v", err)
		}
	})
}

// TestPreflightWaitsForARelease checks that a cluster does not pass while no broker has revealed
// its release.
func TestPreflightWaitsForARelease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		cluster := openKnowing(t, f.Endpoint, f.Brokers())
		f.ControlKey(kmsg.ApiVersions.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			return nil, errors.New("the broker restarts"), true
		})
		_, err := txsink.Preflight(t.Context(), cluster, transactional())
		if unready := (*txsink.UnreadyError)(nil); !errors.As(err, &unready) ||
			!strings.Contains(err.Error(), "no broker reported its release") {
			t.Errorf("got %v", err)
		}
	})
}
