package statestore

import (
	"context"
	"errors"
	"path"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/memtable"
)

// A store begins with one database. When the number of subtasks changes, the new ones go on with the databases of those before that had
// their key groups, as they are: nothing is copied from one into another, for that would take a minute for some GB. So a store may have
// several, each of which answers for some key groups, and two stores may have begun with the same files. What a database holds of
// other key groups is of no use and never read; it is cut off before the database next takes up changes (trim).
type databases []*database

// maxDatabases bounds how many of them a store has. The smallest of what is more than that is copied.
const maxDatabases = 8

// at returns the database of a key group.
func (all databases) at(g record.KeyGroup) *database {
	_, d := all.indexOf(g)
	return d
}

func (all databases) indexOf(g record.KeyGroup) (int, *database) {
	for i, d := range all[1:] {
		if d.groups.Has(g) {
			return i + 1, d
		}
	}
	return 0, all[0]
}

// Get implements ColdTier.
func (all databases) Get(table uint32, group record.KeyGroup, key []byte) ([]byte, bool, error) {
	return all.at(group).get(table, group, key)
}

// GetAll implements ColdTier.
func (all databases) GetAll(table uint32, keys []memtable.Lookup, values []byte) ([]byte, error) {
	if len(all) == 1 {
		return all[0].getAll(table, keys, values)
	}
	begin := len(values)
	for len(keys) > 0 && len(values)-begin < memtable.FetchBytes {
		d, n := all.at(keys[0].Group), 1
		for n < len(keys) && (keys[n].Group == keys[0].Group || all.at(keys[n].Group) == d) {
			n++
		}
		var err error
		if values, err = d.getAll(table, keys[:n], values); err != nil {
			return values, err
		}
		keys = keys[n:]
	}
	return values, nil
}

// IndexBytes implements ColdTier.
func (all databases) IndexBytes() (bytes int64) {
	for _, d := range all {
		bytes += d.values.IndexBytes()
	}
	return bytes
}

// Rebuilding implements ColdTier.
func (all databases) Rebuilding() bool {
	return slices.ContainsFunc(all, func(d *database) bool { return d.surveys.running() })
}

// Scan implements memtable.ColdTier.
func (all databases) Scan(table uint32, group record.KeyGroup, from []byte, visit func(key, value []byte) error) error {
	return all.at(group).scanFrom(table, group, from, visit)
}

// servedBy returns a function that reports whether d serves a key group.
func (all databases) servedBy(d *database) func(record.KeyGroup) bool {
	return func(g record.KeyGroup) bool { return all.at(g) == d }
}

// Files are the files of values of all, as a chain names them.
func (all databases) valueFiles() map[string]bool {
	files := map[string]bool{}
	for i, d := range all {
		for _, file := range d.values.Names() {
			files[path.Join(layout.DatabaseDir(i), file)] = true
		}
	}
	return files
}

// checkpoint takes a Pebble checkpoint of each into a folder: of the first into the folder itself.
func (all databases) checkpoint(dir string) error {
	for i, d := range all {
		to := filepath.Join(dir, layout.DatabaseDir(i))
		if err := d.db.Checkpoint(to); err != nil {
			return err
		}
		if err := d.values.LinkTo(to); err != nil {
			return err
		}
	}
	return nil
}

func (all databases) close() error {
	var err error
	for _, d := range all {
		err = errors.Join(err, d.close())
	}
	return err
}

// owners are the key groups of each.
func (all databases) owners() [][]record.KeyGroup {
	groups := make([][]record.KeyGroup, len(all))
	for i, d := range all {
		groups[i] = d.groups.List()
	}
	return groups
}

// trim has the database give up what it has of key groups that are not its own, before it takes up changes the first time: it would write that
// again and again.
func (t *tier) trim(ctx context.Context, d *database, s *Store) error {
	if d.trimmed {
		return nil
	}
	err := orderly(s.Err, func() error {
		_, err := d.trim(ctx, t.options.Groups, d.groups.Has)
		return err
	})
	d.trimmed = err == nil
	return err
}

// trim cuts off the entries of all key groups but those that are wanted, of the tables that the database has. It leaves the files as they
// are and notes their bounds, and says whether there were any.
func (d *database) trim(ctx context.Context, groups int, wanted func(record.KeyGroup) bool) (some bool, err error) {
	for table := range uint32(d.tables) { //nolint:gosec // tables are few
		for from := 0; from < groups; {
			to := from
			for to < groups && !wanted(record.KeyGroup(to)) {
				to++
			}
			if to == from {
				from++
				continue
			}
			span := pebble.KeyRange{Start: layout.AppendPrefix(nil, table, record.KeyGroup(from)), End: layout.UpperBound(table, record.KeyGroup(to-1))}
			found, err := d.cut(ctx, span)
			if err != nil {
				return some, err
			}
			some, from = some || found, to
		}
	}
	return some, nil
}

// cut removes what the database has in a span, and says whether it has something.
func (d *database) cut(ctx context.Context, span pebble.KeyRange) (some bool, err error) {
	it, err := d.db.NewIter(&pebble.IterOptions{LowerBound: span.Start, UpperBound: span.End})
	if err != nil {
		return false, err
	}
	some = it.First()
	if err := it.Close(); err != nil || !some {
		return false, err
	}
	return true, d.db.Excise(ctx, span)
}
