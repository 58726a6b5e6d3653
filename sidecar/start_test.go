package sidecar_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/faultproxy"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// waitsFor reports whether the reason in the status of a job begins with what and contains detail.
func waitsFor(job *sidecar.Job, what, detail string) bool {
	reason := job.Status().Reason
	return strings.HasPrefix(reason, what) && strings.Contains(reason, detail)
}

func (b *bench) awaitWaiting(what, detail string) {
	b.t.Helper()
	b.e.Until("the job waits: "+what, func(context.Context) error {
		select {
		case err := <-b.done:
			b.t.Fatalf("Run returned %v", err)
		default:
		}
		if !waitsFor(b.job, what, detail) {
			return errors.New(b.job.Status().Reason)
		}
		return nil
	})
}

func TestTheStartWaitsForABrokerBehindAProxy(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]func(*faultproxy.Proxy, bool){
		"silent":  func(p *faultproxy.Proxy, on bool) { p.Swallow(faultproxy.ToBroker, on) },
		"closing": (*faultproxy.Proxy).Refuse,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
			proxy, err := faultproxy.Listen("127.0.0.1:0", b.e.Brokers()[0])
			if err != nil {
				t.Fatal(err)
			}
			defer proxy.Close()
			set(proxy, true)
			b.settings.Kafka.Brokers, b.settings.Kafka.ControlTimeout = []string{proxy.Addr()}, time.Second
			b.produce(10)
			b.start()
			b.awaitWaiting("no broker is reachable yet", proxy.Addr())
			set(proxy, false)
			b.awaitCopies()
			b.stop()
		})
	}
}

func TestTheStartWaitsForMissingTopics(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		b.e.DeleteTopic(b.in)
		b.e.DeleteTopic(b.copies)
		b.start()
		b.awaitWaiting("the cluster is not ready", "input topic "+b.in)
		b.e.CreateExactTopic(b.in, b.partitions)
		b.produce(10)
		b.awaitWaiting("the cluster is not ready: output topic "+b.copies, "weir topics create")
		b.e.CreateExactTopic(b.copies, 2)
		b.awaitCopies()
		b.stop()
	})
}
