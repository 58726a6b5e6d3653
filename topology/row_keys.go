package topology

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/decode"
)

// schemaPatience is how long RowKeys waits for the schemas of one record.
const schemaPatience = time.Minute

var errNoSchema = errors.New("the schema registry has not returned the schema of a record; check that it is running")

// RowKeys tells, outside a job, which rows of a table the records of its topic change. One goroutine
// may use it.
type RowKeys struct {
	// decoder is nil if the source decodes nothing.
	decoder  *decode.Operator
	lookedUp chan struct{}
	batch    record.Batch
}

// NewRowKeys returns the RowKeys of a source. g must have its schemas.
func NewRowKeys(g *Graph, source string) (k *RowKeys, err error) {
	k = &RowKeys{lookedUp: make(chan struct{}, 1)}
	if decoding := g.inner().Source(source).Decoding; decoding != nil {
		drop := func(*record.Record, error) error { return nil }
		k.decoder, err = decoding.New(drop, k.wake, new(notice.Counters))
	}
	return k, err
}

func (k *RowKeys) wake() {
	select {
	case k.lookedUp <- struct{}{}:
	default:
	}
}

// Visit calls visit with the key of each row that r changes. A record that the source refuses has none.
func (k *RowKeys) Visit(ctx context.Context, r record.Record, visit func(key []byte)) error {
	if k.decoder == nil {
		visit(r.Key)
		return nil
	}

	k.batch.Reset()
	k.batch.Keep(&r)
	for began := time.Now(); !k.decoder.Ready(k.batch.Records); {
		select {
		case <-k.lookedUp:
		case <-time.After(schemaPatience - time.Since(began)):
			return errNoSchema
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := k.decoder.Process(&k.batch); err != nil {
		return err
	}
	for i := range k.batch.Records {
		visit(k.batch.Records[i].Key)
	}
	return nil
}
