package stage

import (
	"bytes"
	"cmp"
	"errors"
	"iter"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

var errStopped = errors.New("the walk was stopped")

// overlaid merges two versions of one table, each in the order of key groups and keys. If both have a key,
// upper wins.
func overlaid(upper, lower keyed.Entries) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		var failed error
		next, stop := iter.Pull(func(yield func(verb.Entry) bool) {
			failed = lower(func(e verb.Entry) error {
				if !yield(e) {
					return errStopped
				}
				return nil
			})
		})
		defer stop()

		head, more := next()
		err := upper(func(e verb.Entry) error {
			for ; more && compareKeys(head, e) < 0; head, more = next() {
				if err := visit(head); err != nil {
					return err
				}
			}
			if more && compareKeys(head, e) == 0 {
				head, more = next()
			}
			return visit(e)
		})
		for ; more && err == nil; head, more = next() {
			err = visit(head)
		}
		return cmp.Or(err, failed)
	}
}

func compareKeys(a, b verb.Entry) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), bytes.Compare(a.Key, b.Key))
}
