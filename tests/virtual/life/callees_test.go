package life

import (
	"encoding/json"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
)

// callees are the services that the job calls: the functions worth and tally, the handler dropRepeats,
// and the destination of mailed.
type callees struct {
	functionURL, handlerURL, tallyURL string
	mail                              *delivertest.Service
	api                               *plainAPI

	down atomic.Bool
	// calls counts the records that the function and the handler have got.
	calls atomic.Int64
	// latency is a time.Duration.
	latency atomic.Int64
}

func newCallees(t *testing.T) *callees {
	c := &callees{mail: delivertest.Start(t)}
	c.api = newPlainAPI(t, c)
	c.mail.Answer(func([]delivertest.Event) int { return c.status() })

	refuse := func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) bool {
		status := c.status()
		if status != http.StatusOK {
			w.WriteHeader(status)
		}
		return status != http.StatusOK
	}
	counted := func(f func(*servicetest.Invocation) error) func(*servicetest.Invocation) error {
		return func(in *servicetest.Invocation) error {
			c.calls.Add(1)
			return f(in)
		}
	}
	c.functionURL = virtual.Serve(t, servicetest.Service{Func: counted(worth), Intercept: refuse}).URL
	c.handlerURL = virtual.Serve(t, servicetest.Service{Func: counted(dropRepeats), Intercept: refuse}).URL
	c.tallyURL = virtual.Serve(t, servicetest.Service{Func: counted(tally), Intercept: refuse}).URL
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

// dropRepeats passes an order on if it is newer than the last one of its shop. That is each order,
// unless the job reorders them or keeps a state without its results.
func dropRepeats(in *servicetest.Invocation) error {
	var order struct{ Seq int }
	err := json.Unmarshal(in.Value, &order)
	last, _ := strconv.Atoi(string(in.State)) // 0 without a state
	if order.Seq > last {
		in.State = []byte(strconv.Itoa(order.Seq))
		in.Results = []servicetest.Result{{Value: in.Value}}
	}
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
		l.job.stopAll()
		l.job.start(l.script)
	case o.has("crash"):
		l.kill(o)
	}
}

// shutDown stops the job after some requests. The callees end ms milliseconds after the first
// signal, as containers in the same pod do. Then all start again.
func (l *life) shutDown(o operation) {
	l.disturbed = true
	for _, i := range l.job.instances {
		l.job.awaitReady(i)
	}
	l.trade(o)

	exit := time.AfterFunc(time.Duration(o.numbers["ms"])*time.Millisecond, func() { l.callees.down.Store(true) })
	l.job.stopAll()
	exit.Stop()
	l.callees.down.Store(false)
	l.job.start(l.script)
}

// checkDeliveries waits until the destination has exactly the committed records of its topic.
func (l *life) checkDeliveries(topic string) {
	want := l.broker.ReadCommitted(topic)
	l.job.await(func() error { return l.callees.mail.Compare(topic, want) })
}
