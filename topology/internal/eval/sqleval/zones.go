package sqleval

import (
	"time"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file converts between instants and the local times of a zone. A local time is held as the
// instant at which a clock in UTC would show it.

func now([]row.Value) (row.Value, error) { return row.OfInt(time.Now().UnixMilli()), nil }

// offsetAt returns the milliseconds by which the clocks of a zone are ahead of UTC at an instant.
func offsetAt(rules *time.Location, millis int64) int64 {
	_, seconds := time.UnixMilli(millis).In(rules).Zone()
	return int64(seconds) * 1000
}

// toLocal builds TO_LOCAL(instant, zone), the time that the clocks of the zone show at the instant.
func toLocal(e *expr.Expr, args []Eval) (Eval, error) {
	rules, err := zone.Load(e.Args[1].Name)
	return then(args[0], func(v row.Value) (row.Value, error) {
		if e.Type.Fine {
			at := fineTime(v)
			return valueAt(withMillis(at, at.UnixMilli()+offsetAt(rules, at.UnixMilli())), e.Type)
		}

		millis := millisOf(v, e.Args[0].Type)
		return timeValue(millis+offsetAt(rules, millis), e.Type)
	}), err
}

// fromLocal builds FROM_LOCAL(time, zone), the instant at which the clocks of the zone show the
// time. The time may be a string, and an offset in it wins over the zone. A string that is not a
// valid time is an error. The exception is implied.FromLocal, the call that the SQL compiler adds
// for an implicit conversion: it must never fail, and gives null instead.
func fromLocal(e *expr.Expr, args []Eval) (Eval, error) {
	rules, err := zone.Load(e.Args[1].Name)
	instant := func(local time.Time) (row.Value, error) {
		return valueAt(withMillis(local, instantOf(rules, local.UnixMilli())), e.Type)
	}
	return then(args[0], func(v row.Value) (row.Value, error) {
		switch from := e.Args[0].Type; {
		case from.Fine:
			return instant(fineTime(v))
		case from.Kind != types.String:
			return timeValue(instantOf(rules, millisOf(v, from)), e.Type)
		}
		switch t, hasOffset, ok := timestampText(string(v.Text())); {
		case e.Name == implied.FromLocal && (!ok || t.Year() > lastYear):
			return null, nil
		case !ok:
			return null, cannotRead(v, e.Type)
		case hasOffset:
			return valueAt(t, e.Type)
		default:
			return instant(t)
		}
	}), err
}

// instantOf converts a local time to an instant, both in milliseconds. A change to summer time
// skips some local times, such as 02:30. For those, zone.Instant returns the moment of the change,
// at which the clocks show 03:00. instantOf instead applies the offset that held just before the
// change, as Flink does, so 02:30 becomes the instant at which the clocks show 03:30.
func instantOf(rules *time.Location, local int64) int64 {
	instant := zone.Instant(rules, local)
	if instant+offsetAt(rules, instant) != local {
		return local - offsetAt(rules, instant-1)
	}
	return instant
}
