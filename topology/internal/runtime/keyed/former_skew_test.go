package keyed

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestARestoredSkewDelaysTimersUntilItEnds(t *testing.T) {
	b := &bench{t: t, timed: true, handler: funcs{timer: emitTag, record: func(c *Call, r *record.Record) error {
		return c.SetTimer(r.Timestamp+100, []byte("expiry"))
	}}}
	b.restart()
	b.op.ctx.Pace.Settles, b.op.skew = true, formerSkew{millis: 30, until: 5000}
	advance := func(to, wallClock int64) {
		w := record.Watermark{Time: to}
		w.Front.Settled, w.Front.Current = to, wallClock
		b.advance(w)
	}

	b.send("v", 0, 0)
	advance(130, 4999)
	b.expect()
	advance(131, 4999)
	b.expect("expiry@100")

	b.send("v", 200, 1)
	advance(301, 5000)
	b.expect("expiry@300")
}
