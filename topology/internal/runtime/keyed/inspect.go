package keyed

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// Inspect returns a migration that keeps all state. It calls buffered for each record in QueueTable
// that has a value, and other for each entry of another table.
func Inspect(buffered func(*record.Record) error, other func(verb.Entry) error) verb.Migration {
	items := queue.NewRewriter(queueTable, func(it queue.Item) ([]byte, error) {
		return Rewrite(func(r *record.Record) ([]byte, error) {
			r.Key, _ = it.Parts()
			return r.Value, buffered(r)
		}).item(it)
	})

	return verb.Migration{Finish: items.Finish, Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table == queueTable {
			return items.Value(e)
		}
		return e.Value, true, other(e)
	}}
}
