package life

import (
	"strconv"
	"time"

	"github.com/weirstream/weir/tests/internal/provider"
)

// session is the lifetime of a login in a life with the word managed.
const session = 8 * time.Second

// useManagedKafka makes the job and the commands log in. requestBytes, unless it is 0, is the limit
// of the broker and of the job.
func (l *life) useManagedKafka(requestBytes int) {
	l.job.set("weir.kafka.sasl.mechanism", "PLAIN")
	l.job.set("weir.kafka.sasl.username", "shop")
	l.job.set("weir.kafka.sasl.password", "secret")
	if requestBytes > 0 {
		l.job.set("weir.kafka.max_request_bytes", strconv.Itoa(requestBytes))
	}
	l.broker.gate.Change(func(r *provider.Rules) { r.Session, r.ProduceBytes = session, requestBytes })

	l.t.Cleanup(func() {
		if largest := l.broker.gate.LargestProduce(); requestBytes > 0 && largest > requestBytes {
			l.t.Errorf("a request has %d bytes, and the limit is %d", largest, requestBytes)
		}
		l.counts["refused renewals"] += len(l.broker.gate.Refusals(provider.ChangedPrincipal))
		l.counts["refused logins"] += len(l.broker.gate.Refusals(provider.TooManyConnects))
	})
}

// refuseLogins closes the job's connections, and refuses new ones while the services trade.
func (l *life) refuseLogins(o operation) {
	l.settle() // an instance that has never logged in may give up
	l.disturbed = true
	l.broker.gate.Refuse(provider.TooManyConnects)
	l.trade(o)
	time.Sleep(time.Duration(o.numbers["seconds"]) * time.Second)
	l.broker.gate.Refuse("")
}

// renew changes the principal, and trades until each connection has tried to renew its session.
func (l *life) renew() {
	l.broker.gate.Change(func(r *provider.Rules) { r.Principal++ })
	for began := time.Now(); time.Since(began) < session; {
		l.services.trade(2, time.Second)
	}
}
