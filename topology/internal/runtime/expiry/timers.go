package expiry

import (
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// renewedTable serves sources without event time, whose watermark is estimated from Kafka
// timestamps. Suppose that the estimate is 12:00, and a key gets a record with yesterday's
// timestamp. The verb stores yesterday as the time of that record, but the key has just been used
// and must stay.
//
// For such a key, the table has the later time from which its TTL runs (8 bytes, big endian). No
// timer deletes these entries: End lets the state store drop them once that time is old enough.
const renewedTable = "renewed"

// TimersTable describes the table of Timers.
func TimersTable() verb.TableSpec { return verb.TableSpec{Name: renewedTable, Hidden: true} }

// Timers decides when the keys of one subtask are removed. The verb stores the time of each key's
// last record. It calls Start for a new key, Renew for a later record, and Due for a timer.
//
// A key stays for at least a TTL after a record has arrived, however old its Kafka timestamp is.
type Timers struct {
	TTL
	// renewed is nil unless the TTL is Estimated.
	renewed verb.Table
	// expired is the time before which the entries of renewed have no effect.
	expired int64
	buf     [timeSize]byte
}

// OpenTimers returns the timers of an operator whose state includes TimersTable.
func OpenTimers(ctx *verb.Context, ttl TTL) (t Timers, err error) {
	t.TTL = ttl.In(ctx)
	if ttl.Estimated() {
		t.renewed, err = ctx.Table(renewedTable)
	}
	return t, err
}

// Renew is called for each further record of the call's key, with the record's time. If that time
// is too far behind the estimated watermark, it stores TTL.Floor for the key in renewedTable. It
// does nothing for an input with event time.
func (t *Timers) Renew(c *keyed.Call, at int64) error {
	if t.renewed == nil {
		return nil
	}
	floor := t.Floor(c)
	if max(at, 0) >= floor {
		return nil
	}

	c.NoteRenewed(floor)
	binary.BigEndian.PutUint64(t.buf[:], uint64(floor))
	return step.Fatal(t.renewed.Put(c.Group, c.Key, t.buf[:]))
}

// End returns, in the call for a timer, when the call's key is removed. last is the time of the
// key's last record. If the key would be due by that time, End checks whether Renew has stored a
// later one. It also lets the store drop the entries of renewedTable that are too old to keep a
// key.
func (t *Timers) End(c *keyed.Call, last int64) (int64, error) {
	end := t.Removal(last)
	// No lookup is needed if the key stays anyway, or if Renew has stored nothing for its key
	// group.
	if end > c.Time || t.renewed == nil || c.Renewed() == 0 {
		return end, nil
	}

	// live is the earliest renewal that still keeps a key beyond this timer. c.Renewed is the
	// latest renewal in the key group. The threshold for dropping entries need not go beyond that.
	live := c.Time - t.Removal(0) + 1
	t.expired = max(t.expired, min(live, c.Renewed()+1))
	t.renewed.Expire(t.expired)
	if c.Renewed() < live {
		return end, nil
	}

	stored, found, err := t.renewed.Get(c.Group, c.Key)
	switch {
	case err != nil || !found:
		return end, step.Fatal(err)
	case len(stored) != timeSize:
		return 0, errCorrupt
	}
	return t.Removal(int64(binary.BigEndian.Uint64(stored))), nil
}

// Due reports, in the call for a timer, whether a key with the given last record has expired. If
// Renew has stored a later time for the key, the TTL runs from that time. If the key has not
// expired, Due sets the timer again. kafkaEnd is that of keyed.Call.GroupEnd.
func (t *Timers) Due(c *keyed.Call, last, kafkaEnd int64) (bool, error) {
	end, err := t.End(c, last)
	if err != nil {
		return false, err
	}
	return dueAt(c, c.GroupEnd(end, kafkaEnd))
}
