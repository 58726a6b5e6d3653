package kafka

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/seldom"
)

// A broker uses one error code for a wrong password and for temporary conditions. Amazon MSK refuses
// logins that arrive too quickly. Any broker refuses to renew a session for another principal, and
// AWS changes the principal with each set of credentials. So the history of the process decides:
//
//   - After one accepted login, a refusal is treated as a connection error, like a TCP reset. Callers
//     retry those, and need no rule of their own.
//   - If no login has ever been accepted, refusals are treated in that way only during the first
//     loginPatience. After that the credentials are taken to be wrong, and the class is Permanent.

const (
	// loginPatience is how long refusals are retried while no login has ever been accepted. It is
	// also how long one call repeats its request before it returns a refusal.
	loginPatience = 3 * time.Second
	// The delay before a new connection is half of the time that the refusals have lasted, within
	// these limits. It does not depend on their number, because a process has many connections.
	// awaitTurn has an exception for the first login.
	minLoginDelay, maxLoginDelay = 100 * time.Millisecond, 2 * time.Second
	// refusalMemory is the time without a refusal after which the earlier ones are forgotten.
	refusalMemory = 30 * time.Second
)

// RefusedLogin describes a broker that has refused each login of this process for some time.
type RefusedLogin struct {
	Broker string
	// For is the time from the first of these refusals to the last.
	For time.Duration
	// Reason includes the broker's own message.
	Reason string
}

// logins has the outcomes of the logins at the brokers of one cluster. Any goroutine may use it.
type logins struct {
	// logger is nil if refusals are not to be logged; see Options.WithNewHistory.
	logger   *slog.Logger
	warnings seldom.Log

	mu struct {
		sync.Mutex
		// accepted is true once any broker has accepted a login.
		accepted bool
		// firstRefusal and lastRefusal are those of any broker.
		firstRefusal, lastRefusal time.Time
		byBroker                  map[string]*refusals
	}
}

// refusals are the recent refusals of one broker.
type refusals struct {
	// began is the time of the first one. An accepted login does not reset it, because a broker that
	// limits the rate of logins accepts some of them.
	began, last time.Time
	// unbroken is the time of the first one since the last accepted login, or zero if there is none.
	unbroken time.Time
	reason   string
}

// accept records that a broker has accepted a login.
func (l *logins) accept(addr string) {
	l.mu.Lock()
	l.mu.accepted = true
	if r := l.mu.byBroker[addr]; r != nil {
		r.unbroken = time.Time{}
	}
	l.mu.Unlock()

	if l.logger != nil && len(l.refused()) == 0 {
		l.warnings.Over(l.logger, "the brokers accept the login again")
	}
}

// judge returns the error that callers get for an error of a connection. It turns a refused login
// that is worth a retry into a passingRefusalError, and returns any other error unchanged. isRenewal
// is true if the connection had logged in before. A refused renewal causes no delay and no warning,
// because a new connection can log in with the new principal.
func (l *logins) judge(addr string, err error, isRenewal bool) error {
	if !refusesLogin(err) {
		return err
	}
	passing := &passingRefusalError{reason: describe(err)}
	if isRenewal {
		return passing
	}

	accepted, refusedFor := l.record(addr, passing.reason)
	// No login has ever worked. The refusal is then permanent once the patience is used up. It is
	// permanent at once unless it is SASL_AUTHENTICATION_FAILED, the code that may mean a busy
	// broker.
	if !accepted && (refusedFor >= loginPatience || !errors.Is(err, sarama.ErrSASLAuthenticationFailed)) {
		return err
	}
	if l.logger != nil {
		l.warnings.Warn(l.logger, "a broker refuses the login; trying again", "broker", addr, "error", passing)
	}
	return passing
}

// record notes a refusal. refusedFor is the time since the first refusal of any broker.
func (l *logins) record(addr, reason string) (accepted bool, refusedFor time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Now()
	if l.mu.byBroker == nil {
		l.mu.byBroker, l.mu.firstRefusal = map[string]*refusals{}, now
	}
	l.forgetOld()
	r := l.mu.byBroker[addr]
	if r == nil {
		r = &refusals{began: now}
		l.mu.byBroker[addr] = r
	}
	if r.unbroken.IsZero() {
		r.unbroken = now
	}
	r.last, r.reason, l.mu.lastRefusal = now, reason, now
	return l.mu.accepted, now.Sub(l.mu.firstRefusal)
}

// forgetOld removes the brokers without a refusal within refusalMemory. The caller holds l.mu.
func (l *logins) forgetOld() {
	maps.DeleteFunc(l.mu.byBroker, func(_ string, r *refusals) bool { return time.Since(r.last) > refusalMemory })
}

// awaitTurn delays a new connection to a broker that has just refused a login. A process has only
// loginPatience for its first login, and with a few tries it could lose each time against the other
// clients of a busy broker. So the delay does not grow during that time.
func (l *logins) awaitTurn(ctx context.Context, addr string) error {
	var wait time.Duration
	l.mu.Lock()
	if r := l.mu.byBroker[addr]; r != nil {
		delay := minLoginDelay
		if l.mu.accepted || r.last.Sub(l.mu.firstRefusal) >= loginPatience {
			delay = min(max(r.last.Sub(r.began)/2, minLoginDelay), maxLoginDelay)
		}
		wait = time.Until(r.last.Add(backoff.Spread(delay)))
	}
	l.mu.Unlock()
	return sleep.For(ctx, wait)
}

// refusedAfter reports whether any broker has refused a login after t.
func (l *logins) refusedAfter(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.lastRefusal.After(t)
}

// refused returns the brokers whose last answer to a login was a recent refusal, sorted by address.
func (l *logins) refused() (all []RefusedLogin) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.forgetOld()
	for _, addr := range slices.Sorted(maps.Keys(l.mu.byBroker)) {
		if r := l.mu.byBroker[addr]; !r.unbroken.IsZero() {
			all = append(all, RefusedLogin{Broker: addr, For: r.last.Sub(r.unbroken), Reason: r.reason})
		}
	}
	return all
}

// refusingLast moves the brokers that refuse logins to the end, because a dial to them is delayed.
func (l *logins) refusingLast(addrs []string) []string {
	for _, r := range l.refused() {
		if i := slices.Index(addrs, r.Broker); i >= 0 {
			addrs = append(slices.Delete(addrs, i, i+1), r.Broker)
		}
	}
	return addrs
}

// RefusedLogins returns the brokers that refuse this process, also in the remote clusters.
func (o Options) RefusedLogins() (all []RefusedLogin) {
	if o.History != nil {
		all = o.History.logins.refused()
	}
	for _, name := range slices.Sorted(maps.Keys(o.Remotes)) {
		all = append(all, o.Remotes[name].RefusedLogins()...)
	}
	return all
}

// outlastRefusals calls try again after a refused login, for loginPatience. That is safe for any
// request, because a broker processes no request on a connection whose login it has refused. The
// loop does not sleep, because the next dial waits in awaitTurn.
func outlastRefusals[T any](ctx context.Context, try func() (T, error)) (T, error) {
	resp, err := try()
	if !isPassingRefusal(err) {
		return resp, err
	}

	deadline := time.Now().Add(loginPatience)
	for isPassingRefusal(err) && time.Now().Before(deadline) {
		refusal := err
		resp, err = try()
		if err != nil && ctx.Err() != nil { // the new error only tells of the interruption
			return resp, errors.Join(context.Cause(ctx), refusal)
		}
	}
	return resp, err
}
