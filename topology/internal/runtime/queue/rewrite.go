package queue

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// Rewriter migrates the values of the items in a stored queue.
//
// The summary of a key group has the total size of its items, which the new values change. That
// size must be corrected: the queue subtracts each item that leaves, and deletes the summary at
// zero. A restore skips a key group without a summary, so a size that is too small would lose the
// remaining items. State entries arrive in any order, so the Rewriter holds the summaries back
// until Finish, when it knows the new sizes.
type Rewriter struct {
	table   string
	rewrite func(Item) ([]byte, error)
	// summaries are those that were held back, and sizes has the bytes of each key group's new
	// items.
	summaries map[record.KeyGroup]summary
	sizes     map[record.KeyGroup]uint64
}

// NewRewriter returns the Rewriter of the queue that is stored in the named state table. rewrite
// returns the new value of an item.
func NewRewriter(table string, rewrite func(Item) ([]byte, error)) *Rewriter {
	return &Rewriter{
		table: table, rewrite: rewrite,
		summaries: map[record.KeyGroup]summary{}, sizes: map[record.KeyGroup]uint64{},
	}
}

// Value implements verb.Migration.Value for the entries of the table.
func (r *Rewriter) Value(e verb.Entry) (value []byte, keep bool, err error) {
	if len(e.Key) == 1 && e.Key[0] == summaryKey {
		r.summaries[e.Group], err = decodeSummary(e.Value)
		return nil, false, err
	}
	value, err = btree.RewriteEntries(e.Value, func(entry btree.Entry) ([]byte, error) {
		it, err := itemOf(e.Group, entry)
		if err == nil {
			it.Value, err = r.rewrite(it)
		}
		r.sizes[e.Group] += uint64(it.size())
		return it.Value, err
	})
	return value, err == nil, err
}

// Finish implements verb.Migration.Finish. It emits the summaries.
func (r *Rewriter) Finish(emit func(verb.Entry) error) error {
	for _, group := range slices.Sorted(maps.Keys(r.summaries)) {
		s := r.summaries[group]
		s.bytes = r.sizes[group]
		if err := emit(verb.Entry{Table: r.table, Group: group, Key: []byte{summaryKey}, Value: s.encode()}); err != nil {
			return err
		}
	}
	return nil
}
