package kafka

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/wire"
)

// session is what a broker has said about one connection: its API versions, how long to hold back
// requests, and when to authenticate again. Any goroutine may use it.
type session struct {
	addr      string
	throttles *throttles
	// beforeLogin gives sarama the current password, at the first login and at each renewal. It runs
	// on the goroutine that logs in, which holds sarama's lock and reads the password next.
	beforeLogin func()
	// versions is nil until the broker has answered ApiVersions.
	versions atomic.Pointer[wire.Versions]
	// resumes is when the throttle of the last response ends, nil if that response had none.
	resumes atomic.Pointer[time.Time]
	// renewal is when the SASL session is to be renewed, nil if it does not expire.
	renewal atomic.Pointer[time.Time]
	// loggedIn is true once a request has followed the first login. refusal is nil unless the broker
	// has refused a login.
	loggedIn atomic.Bool
	refusal  atomic.Pointer[refusalError]
}

// negotiate returns the newest version of an API that package wire and the broker both support.
func (s *session) negotiate(api API) (int16, error) {
	version := min(api.newest(), (*s.versions.Load())[int16(api)].Max)
	return version, s.check(api, version)
}

// check returns an *UnsupportedError if a request of this version must not be sent.
func (s *session) check(api API, version int16) error {
	info, known := apis[api]
	versions := s.versions.Load()
	if !known || versions == nil {
		return nil
	}
	if !api.Need().metBy(*versions) || version < info.oldest {
		return api.Need().Unmet()
	}
	if oldest := (*versions)[int16(api)].Min; version < oldest {
		return &UnsupportedError{Need: api.Need(), BrokerMin: oldest}
	}
	return nil
}

// maxThrottle limits the wait that one response can impose.
const maxThrottle = 10 * time.Minute

// throttle records the throttle time of a response, which may be zero, and returns when it ends.
//
// Since Kafka 2.0, a broker responds at once and then stops reading the connection for the throttle
// time, whatever the version of the request. The client therefore always waits. That wait is
// needless only for older brokers, which delay the response itself.
func (s *session) throttle(api API, d time.Duration) time.Time {
	if d <= 0 {
		s.resumes.Store(nil)
		return time.Time{}
	}
	d = min(d, maxThrottle)
	until := time.Now().Add(d)
	s.resumes.Store(&until)
	s.throttles.record(s.addr, api, d)
	return until
}

// throttled reports whether the last response had a throttle time.
func (s *session) throttled() bool { return s.resumes.Load() != nil }

// awaitThrottle waits until the broker reads requests again, or ctx ends.
func (s *session) awaitThrottle(ctx context.Context) error {
	if until := s.resumes.Load(); until != nil {
		progress.PauseUntil(ctx, *until)
		return sleep.For(ctx, time.Until(*until))
	}
	return nil
}

// minRenewal keeps renewals more than a second apart. Kafka answers more frequent ones
// with ILLEGAL_SASL_STATE.
const minRenewal = 1500 * time.Millisecond

// authenticated records the lifetime of a new SASL session, zero for unlimited, and returns the
// time after which to renew the session. The second half of the lifetime is left for requests that
// are already in flight, because a broker closes the connection if it reads one too late.
//
// An idle connection needs no timer: a broker accepts a renewal after the session has expired.
func (s *session) authenticated(lifetime time.Duration) time.Duration {
	if lifetime <= 0 {
		s.renewal.Store(nil)
		return 0
	}
	after := max(lifetime/2, minRenewal)
	at := time.Now().Add(after)
	s.renewal.Store(&at)
	return after
}

// renewalDue reports whether the SASL session must be renewed before the next request.
func (s *session) renewalDue() bool {
	at := s.renewal.Load()
	return at != nil && time.Now().After(*at)
}
