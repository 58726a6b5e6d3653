package weir

import (
	"time"

	"github.com/weirstream/weir/internal/remote/viewclient"
)

// View reads one view of a running job over HTTP; see docs/sql/views.md. It is safe for concurrent
// use. A reply is never from an older checkpoint than a previous reply, whichever instance answers.
//
//	Get(ctx, key, waits...) (ViewRow[R], error)                 a key of several columns is a slice
//	GetMany(ctx, keys, waits...) (ViewPage[R], error)           a row or nil for each key
//	List(ctx, query, waits...) (ViewPage[R], error)             one page
//	Pages(ctx, query, waits...) iter.Seq2[ViewPage[R], error]   all pages
//	Follow(ctx, where, resume) iter.Seq2[ViewUpdate[R], error]  the rows, and then their changes
//
// Rows are decoded as by encoding/json. A number in an interface value becomes a json.Number, which
// also holds a DECIMAL exactly. A time without an offset is in UTC.
type View[R any] = viewclient.View[R]

// NewView returns a client of the named view. It makes no request.
func NewView[R any](name string, o ViewOptions) *View[R] { return viewclient.NewView[R](name, o) }

type (
	// ViewOptions has the URL and the Token of a job, an HTTPClient, and a Logger for lost connections.
	// All are optional. The default URL is http://127.0.0.1:8470. Commas separate the URLs of several
	// instances, which the client tries in turn.
	ViewOptions = viewclient.Options

	// Where selects the rows of a view. A name is a column, alone or followed by .gt, .gte, .lt, .lte
	// or .prefix.
	Where = viewclient.Where

	// ViewQuery selects a page with the fields Where, Limit, Descending and Page.
	ViewQuery = viewclient.Query

	// ViewAsOf is embedded in each reply. It has the Checkpoint and its Age. Incomplete is usually
	// empty. Otherwise it tells why the reply may lack a row, or the effect of a record that the
	// read waited for, as when the window of that record is still open.
	ViewAsOf = viewclient.AsOf

	// ViewRow has the Row of a key, which is nil if there is none.
	ViewRow[R any] = viewclient.Row[R]

	// ViewPage has Rows. If Next is not empty, more rows follow: set ViewQuery.Page to Next to get
	// them.
	ViewPage[R any] = viewclient.Page[R]

	// ViewUpdate brings a copy of a view to a checkpoint. Empty the copy if Reset is true, and then
	// apply the Changes in order. Resume lets another call of Follow continue from here.
	ViewUpdate[R any] = viewclient.Update[R]

	// ViewChange has a Key and its new Row. Row is nil if it was deleted, or has left the filter.
	ViewChange[R any] = viewclient.Change[R]

	// ViewError is a refused read, with its HTTP Status, a Reason such as timeout, and a Message.
	ViewError = viewclient.Error

	// ViewWait is a condition that a read waits for.
	ViewWait = viewclient.Wait
)

// AfterOffset makes a read wait for the effect of an input record.
func AfterOffset(topic string, partition int32, offset int64) ViewWait {
	return viewclient.AfterOffset(topic, partition, offset)
}

// MinCheckpoint makes a read wait for a checkpoint, such as the one named in a request that the job
// has posted to your service. The reply then includes the results in that request.
func MinCheckpoint(id uint64) ViewWait { return viewclient.MinCheckpoint(id) }

// WaitAtMost limits the wait of a read. The default is ten seconds, and the maximum a minute.
func WaitAtMost(d time.Duration) ViewWait { return viewclient.WaitAtMost(d) }
