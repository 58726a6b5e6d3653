package kafka

import (
	"context"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// watched is a context that tells when its user first waits.
type watched struct {
	context.Context
	waits func()
}

func (w watched) Done() <-chan struct{} {
	w.waits()
	return w.Context.Done()
}

// holdLook starts a request for metadata, which the broker answers only after release.
func holdLook(ctx context.Context, fake *kfake.Cluster, c *Cluster, calls *sync.WaitGroup) (release func()) {
	arrived, released := make(chan struct{}), make(chan struct{})
	hold := sync.OnceFunc(func() {
		close(arrived)
		<-released
	})
	fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		hold()
		return nil, nil, false
	})

	calls.Go(func() { _ = c.Look(ctx, "other") })
	<-arrived
	return func() { close(released) }
}

// startWaiting returns once call waits.
func startWaiting(t *testing.T, calls *sync.WaitGroup, call func(context.Context)) {
	waiting := make(chan struct{})
	calls.Go(func() { call(watched{t.Context(), sync.OnceFunc(func() { close(waiting) })}) })
	<-waiting
}

func TestATopicExistsForAllWhoNameItDuringARequest(t *testing.T) {
	fake, c := open(t, 1)
	var calls sync.WaitGroup
	release := holdLook(t.Context(), fake, c, &calls)

	for range 2 {
		startWaiting(t, &calls, func(ctx context.Context) {
			if exists, err := c.Exists(ctx, "t"); !exists {
				t.Errorf("the topic seems to be missing: %v", err)
			}
		})
	}
	release()
	calls.Wait()
}

func TestACancelledRequestFailsNoOtherCaller(t *testing.T) {
	fake, c := open(t, 1, "t")
	var first, second sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	release := holdLook(ctx, fake, c, &first)

	startWaiting(t, &second, func(ctx context.Context) {
		if err := c.Look(ctx, "t"); err != nil {
			t.Error(err)
		}
	})
	cancel()
	first.Wait()
	release()
	second.Wait()
}
