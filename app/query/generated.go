package query

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/app/datagen"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/tabledef"
)

// generatedReader delivers a datagen table as one partition.
type generatedReader struct {
	name  string
	table *datagen.Table
	inbox inbox
	// paced is true if each row waits for its time.
	paced bool
	// keyed is true for a table with a PRIMARY KEY.
	keyed bool
}

// generate returns the reader of a datagen table, and notes in f whether its rows arrive over time
// and whether they ever end. If the query prints only its final result (Options.Final), the rows are
// generated without waiting, and an endless table gets an end.
func (in *inputs) generate(t *tabledef.Table, f *feed) reader {
	r := &generatedReader{name: t.Name, table: datagen.New(t.Name, t.Generator, in.started), paced: !in.Final}
	r.keyed = t.LineKey != nil
	if r.paced {
		f.live = true
	} else {
		r.table.Bound(in.Warn)
	}

	if r.table.Rows == connector.Endless {
		f.endless = true
	} else {
		r.inbox.end = r.table.Rows
	}
	return r
}

// fill queues up to one chunk of rows if the inbox needs them. A paced table stops at the first row
// whose time has not come.
func (r *generatedReader) fill(_ context.Context, now time.Time) error {
	box := &r.inbox
	if !box.hungry() {
		return nil
	}

	for n, size := 0, 0; n < chunkRows && size < chunkBytes; n++ {
		if r.table.Ended() || r.paced && r.table.Due().After(now) {
			break
		}
		object, at := r.table.Next()
		// Each row of a keyed table has a field that tells whether it deletes its key. A generated
		// row never does.
		if r.keyed {
			object = withDeleted(object, false)
		}
		box.queue = append(box.queue, record.Record{Value: object, Offset: box.next, Timestamp: at.UnixMilli()})
		box.next++
		size += len(object)
	}

	box.end, box.ended = max(box.end, box.next), r.table.Ended()
	return nil
}

func (r *generatedReader) place(_ int32, offset int64) string {
	return fmt.Sprintf("row %d of %s", offset+1, r.name)
}

func (r *generatedReader) inboxes() []*inbox { return []*inbox{&r.inbox} }
func (r *generatedReader) share() float64    { return float64(r.inbox.next+1) / float64(r.inbox.end+1) }
func (*generatedReader) close()              {}
