package keyed

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
)

func TestAQuietTimeEndsBeforeEveryRecord(t *testing.T) {
	b := &bench{t: t, timed: true, opts: Options{Ordered: true}, handler: funcs{
		record: func(c *Call, _ *record.Record) error { return c.SetTimer(c.Time+5, nil) },
		timer:  func(c *Call, _ []byte) error { return emitTag(c, fmt.Append(nil, c.QuietUntil())) },
	}}
	b.restart()
	b.send("", 20, 0)
	b.send("", 10, 1)
	b.advance(record.Watermark{Time: 100})
	b.expect("15@15", "99@25")
	b.send("", 110, 2)
	b.send("", 120, 3)
	b.restart()
	b.advance(record.Watermark{Time: 122})
	b.expect("115@115")
}
