package managed

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Store holds the state and the timers of one operator in one subtask. It works on one key at a
// time: Load reads the key, other methods change it in memory, and Save writes it.
type Store struct {
	// TTLFollowsTimers is for timers on the wall clock and a TTL in Kafka timestamps. The TTL of a key
	// with timers then starts no earlier than the wall-clock time of its record's event.
	TTLFollowsTimers bool

	spec   *State
	ctx    *verb.Context
	table  verb.Table
	expiry expiry.Timers

	// call and entry belong to the loaded key. now is the time that the function sees, in
	// milliseconds. If the operator runs on event time, that is call.Time, the due time of the
	// record or the timer. Otherwise it is the wall clock.
	call  *keyed.Call
	now   int64
	entry entry
	// stored is a copy of the bytes that Load has read. The others are scratch memory.
	stored, encoded, state []byte
	timers                 []timer
	// taken is the timer that TakeTimer has returned last.
	taken timer
}

// Open opens the tables of spec.
func Open(ctx *verb.Context, spec *State) (*Store, error) {
	table, err := ctx.Table(keysTable)
	if err != nil {
		return nil, err
	}

	timers, err := expiry.OpenTimers(ctx, spec.eventTTL())
	return &Store{spec: spec, ctx: ctx, table: table, expiry: timers}, err
}

// Ahead implements step.Ahead. It prefetches the state of the first records, and returns how many
// it has covered.
func (s *Store) Ahead(records []record.Record) int { return s.table.Warm(records, s.ctx.Group) }

// Load reads the key of c.
func (s *Store) Load(c *keyed.Call) error {
	s.call, s.now = c, c.Time
	if !s.spec.Timed {
		s.now = s.ctx.Now().UnixMilli()
	}
	stored, found, err := s.table.Get(c.Group, c.Key)
	s.stored = append(s.stored[:0], stored...)
	if err != nil || !found {
		s.entry.reset()
		return step.Fatal(err)
	}
	return s.entry.decode(s.stored)
}

// Describe gives an event of the loaded key its state and the current time, before the function is
// invoked. State whose TTL has passed is dropped here, since its queue item may not have fired yet.
func (s *Store) Describe(e *invoke.Event) {
	if s.expired(e) {
		s.entry.state = nil
	}
	e.State, e.Now = s.entry.state, s.now
}

// Apply changes the state and the timers as the invocation for e demands. After an error that is not
// marked by step.Fatal, nothing has changed.
func (s *Store) Apply(e *invoke.Event, effects *invoke.Effects) error {
	if n := len(effects.State); n > invoke.MaxStateBytes {
		return fmt.Errorf("the state has %d bytes as JSON, expected at most %d", n, invoke.MaxStateBytes)
	}
	if err := s.changeTimers(e, effects.Timers); err != nil {
		return err
	}
	// The JSON null deletes the state, and a nil State leaves it unchanged.
	if string(effects.State) == "null" {
		s.entry.state = nil
	} else if effects.State != nil {
		s.state = append(s.state[:0], effects.State...)
		s.entry.state = s.state
	}
	return s.renew(e)
}

// Save writes the loaded key, and makes sure that the queue wakes it for its first timer.
func (s *Store) Save() error {
	if err := s.scheduleWakeup(); err != nil {
		return err
	}
	if s.entry.empty() {
		if len(s.stored) == 0 {
			return nil
		}
		return step.Fatal(s.table.Delete(s.call.Group, s.call.Key))
	}
	s.encoded = s.entry.appendTo(s.encoded[:0])
	if bytes.Equal(s.encoded, s.stored) {
		return nil
	}
	return step.Fatal(s.table.Put(s.call.Group, s.call.Key, s.encoded))
}

// Wake handles a queue item of the loaded key. An item with a tag is for the expiry of the state,
// and the tag tells which clock measures the TTL (see ttlClock). For any other item, Wake removes
// the due timers of the earliest time and passes each to fire, which may change the key. An error
// from fire ends the loop.
func (s *Store) Wake(tag []byte, fire func(name string, at int64) error) error {
	if len(tag) > 0 {
		return s.expire(ttlClock(tag[0]))
	}
	return s.fireTimers(fire)
}

// ErrNeedsKey is the error of RefuseState.
var ErrNeedsKey = errors.New("the function uses state or timers, which requires key in the operator; key: " +
	"key keeps the record's key")

// RefuseState returns an error if effects set state or timers. An operator without a key calls it,
// because state and timers are stored by key.
func RefuseState(effects *invoke.Effects) error {
	if effects.State != nil || len(effects.Timers) > 0 {
		return ErrNeedsKey
	}
	return nil
}
