package statestore

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// What lies in the database untouched comes into no snapshot. So each layer and each base goes on where the last one stopped, and deletes what has
// expired in some more of the database. It goes through twice what was added since at most, and so it keeps up. The deletions of a layer belong to the
// checkpoint as the layer does: what they delete may have its value in a file that is given up. Large values count with their size, though they are not read:
// changes are measured like that.

// forgetting writes the deletions of expired entries, as one table for each database.
type forgetting struct {
	*tier
	snap *Snapshot
	// path is where the table of a database goes.
	path func(database int) string
	// tables are those that were begun, by database, and moves the keys in them.
	tables map[int]*sstable.Writer
	moves  map[int][]blob.Move
}

// forgetExpired deletes entries that have expired as of a snapshot, and returns which, for each database for which it has written a table. Where the
// snapshot has a newer version of one, memory has it too, until the database takes it up.
func (t *tier) forgetExpired(ctx context.Context, s *Snapshot, path func(database int) string) (written map[int][]blob.Move, err error) {
	f := forgetting{t, s, path, map[int]*sstable.Writer{}, map[int][]blob.Move{}}
	for left := max(2*t.options.DeltaBytes, minForget); left > 0 && err == nil; t.broom.group++ {
		if t.broom.group == t.options.Groups {
			t.broom.group = 0
			t.broom.table++
		}
		if t.broom.table >= len(s.frozen.TableNames()) {
			t.broom = expiryCursor{} // the next time: a table has its entries in their order
			break
		}
		if s.frozen.ExpiredBefore(uint32(t.broom.table)) == 0 { //nolint:gosec // tables are few
			t.broom.group = t.options.Groups - 1 // on to the next table
			continue
		}
		var seen int64
		seen, err = f.group(ctx, uint32(t.broom.table), record.KeyGroup(t.broom.group)) //nolint:gosec // both are few
		left -= seen
	}
	for _, w := range f.tables {
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		for i := range f.tables {
			err = errors.Join(err, diskio.Remove(path(i)))
		}
		return nil, fmt.Errorf("deleting what has expired: %w", err)
	}
	return f.moves, nil
}

const minForget = 1 << 20

// group goes through a key group of a table, and returns how many bytes of state that was.
func (f *forgetting) group(ctx context.Context, table uint32, group record.KeyGroup) (seen int64, err error) {
	i, d := f.indexOf(group)
	err = d.scan(layout.AppendPrefix(nil, table, group), layout.UpperBound(table, group), func(key, entry []byte) error {
		expired, size, err := d.values.Expired(key, entry, f.snap.frozen.ExpiredBefore(table))
		seen += int64(len(key)+len(entry)) + size
		if err != nil || !expired {
			return errors.Join(err, ctx.Err())
		}
		w := f.tables[i]
		if w == nil {
			file, err := f.create(f.snap.store, f.path(i))
			if err != nil {
				return err
			}
			w = sstable.NewWriter(objstorageprovider.NewFileWritable(file), d.write)
			f.tables[i], f.moves[i] = w, nil
		}
		if d.apart[table] {
			f.moves[i] = append(f.moves[i], d.values.Deleted(key))
		}
		return w.Delete(key)
	})
	return seen, err
}

// expiryCursor is the key group at which TTL cleanup continues.
type expiryCursor struct{ table, group int }
