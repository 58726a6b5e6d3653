package keyed

import (
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// Pending returns a function that passes the items in a stored entry of QueueTable to visit. It
// ignores the entries of other tables.
func Pending(visit func(due int64, isRecord bool)) func(verb.Entry) error {
	items := queue.NewRewriter(queueTable, func(it queue.Item) ([]byte, error) {
		_, order := it.Parts()
		visit(it.Time, len(order) > 0 && order[0] == recordClass)
		return it.Value, nil
	})

	return func(e verb.Entry) (err error) {
		if e.Table == queueTable {
			_, _, err = items.Value(e)
		}
		return err
	}
}
