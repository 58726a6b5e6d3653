package join

import "github.com/weirstream/weir/record"

// Unwrap gives a record that waits in the join the key and the value with which it has reached its side.
func (*State) Unwrap(r *record.Record) error {
	e, err := open(r)
	r.Key, r.Value = e.key, e.row
	return err
}
