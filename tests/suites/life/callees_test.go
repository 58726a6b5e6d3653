package life

import (
	"encoding/json"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
)

// callees are the services that the job calls: the function worth, and the destination of mailed.
type callees struct {
	functionURL string
	mail        *delivertest.Service

	down atomic.Bool
	// latency is a time.Duration.
	latency atomic.Int64
}

func newCallees(t *testing.T) *callees {
	c := &callees{mail: delivertest.Start(t)}
	c.mail.Answer(func([]delivertest.Event) int { return c.status() })

	refuse := func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) bool {
		status := c.status()
		if status != http.StatusOK {
			w.WriteHeader(status)
		}
		return status != http.StatusOK
	}
	c.functionURL = virtual.Serve(t, servicetest.Service{Func: worth, Intercept: refuse}).URL
	return c
}

func (c *callees) status() int {
	time.Sleep(time.Duration(c.latency.Load()))
	if c.down.Load() {
		return http.StatusServiceUnavailable
	}
	return http.StatusOK
}

// worth returns its argument, so a query has the same reference with and without it.
func worth(in *servicetest.Invocation) error {
	var arguments struct{ Amount int }
	err := json.Unmarshal(in.Value, &arguments)
	in.Results = []servicetest.Result{{Value: arguments.Amount}}
	return err
}

// outage takes the callees away during some requests. With the word "stop", all instances then stop
// and start again. With "crash", one is killed.
func (l *life) outage(o operation) {
	l.settle()
	l.disturbed = true
	l.callees.down.Store(true)
	defer l.callees.down.Store(false)

	l.trade(o)
	switch {
	case o.has("stop"):
		for _, i := range l.job.instances {
			l.job.stop(i)
		}
		l.job.start(l.script)
	case o.has("crash"):
		l.kill(o)
	}
}

// checkDeliveries waits until the destination has exactly the committed records of its topic.
func (l *life) checkDeliveries(topic string) {
	want := l.broker.ReadCommitted(topic)
	l.job.await(func() error { return l.callees.mail.Compare(topic, want) })
}
