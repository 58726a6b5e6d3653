package managed

import (
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
)

// entry is everything that is stored for a key. Its bytes are:
//
//	ttl clock (1 byte), and unless that is noTTL the time of the last use
//	number of wake-ups (1 byte), and the time of each
//	number of timers (1 byte), and for each: time, chained (1 byte), name length (1 byte), name
//	the JSON of the state, which is empty if the key has none
//
// A time has eight bytes, as record.AppendTime writes them.
type entry struct {
	// used is the time from which the TTL of the state runs, and clock tells how that time is
	// measured. Unless clock is noTTL, the key has a queue item for its expiry.
	clock ttlClock
	used  int64
	// wakeups are the times of the key's queue items for timers, the earliest last.
	wakeups []int64
	// timers are sorted by time and name.
	timers []timer
	state  []byte
}

type timer struct {
	name string
	at   int64
	// chained is true if the function has set this timer while it handled another timer. The end of
	// the input makes all timers due, so a timer that sets itself again would fire forever.
	// takeTimer therefore drops a chained timer then, if it is later than all the input.
	chained bool
}

const timeSize = 8

var errCorrupt = step.Fatal(errors.New("the stored state or the timers of a key are corrupt"))

// empty reports whether the entry can be deleted. A key without state and timers keeps its entry
// while it has queue items, because the entry records which items exist.
func (e *entry) empty() bool {
	return e.clock == noTTL && len(e.wakeups) == 0 && len(e.timers) == 0 && e.state == nil
}

// appendTo appends the stored form, which the comment of entry describes.
func (e *entry) appendTo(dst []byte) []byte {
	dst = append(dst, byte(e.clock))
	if e.clock != noTTL {
		dst = record.AppendTime(dst, e.used)
	}
	dst = append(dst, byte(len(e.wakeups)))
	for _, at := range e.wakeups {
		dst = record.AppendTime(dst, at)
	}
	dst = append(dst, byte(len(e.timers)))
	for _, t := range e.timers {
		var chained byte
		if t.chained {
			chained = 1
		}
		dst = append(append(record.AppendTime(dst, t.at), chained, byte(len(t.name))), t.name...)
	}
	return append(dst, e.state...)
}

// decode replaces e by a stored entry. The state is a view into stored.
func (e *entry) decode(stored []byte) error {
	d := decoder{rest: stored}
	e.reset()
	e.clock = ttlClock(d.take(1)[0])
	if e.clock != noTTL {
		e.used = d.time()
	}
	for range d.take(1)[0] {
		e.wakeups = append(e.wakeups, d.time())
	}
	for range d.take(1)[0] {
		at, chained := d.time(), d.take(1)[0] != 0
		e.timers = append(e.timers, timer{at: at, chained: chained, name: string(d.take(int(d.take(1)[0])))})
	}
	if d.short || e.clock > processingTTL || len(e.timers) > invoke.MaxTimers {
		return errCorrupt
	}
	if len(d.rest) > 0 {
		e.state = d.rest
	}
	return nil
}

func (e *entry) reset() { *e = entry{wakeups: e.wakeups[:0], timers: e.timers[:0]} }

// decoder reads fields. A field that is cut short reads as zeros and sets short.
type decoder struct {
	rest  []byte
	short bool
}

func (d *decoder) take(n int) []byte {
	if n > len(d.rest) {
		d.rest, d.short = nil, true
		return make([]byte, n)
	}
	field := d.rest[:n]
	d.rest = d.rest[n:]
	return field
}

func (d *decoder) time() int64 { return record.ReadTime(d.take(timeSize)) }
