package lookup

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/record"
)

// Scan calls visit for the entries of a key group whose keys begin with prefix, in the order of
// their keys. The slices are valid during the call of visit.
//
// The table must have a function in Operator.Prefixes. For every key that begins with prefix, that
// function must return exactly prefix, because the indexes find entries by the hash of its result.
func (s *State) Scan(
	ctx context.Context, table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error,
) error {
	if s.operator.Prefixes[table] == nil {
		return fmt.Errorf("table %s cannot be scanned: Operator.Prefixes has no function for it", table)
	}
	q := &query{table, group, prefix}
	for _, from := range s.sources[group] {
		if err := from.scan(ctx, q, visit); err != nil {
			return err
		}
	}
	return nil
}

// change is the newest version of a key in the snapshot files, and the page that has it.
type change struct {
	// value is nil for a deleted key.
	value      []byte
	file, page int
}

// changes returns the newest version of each key of q in the snapshot files.
func (s source) changes(ctx context.Context, q *query) (map[string]change, error) {
	newest := map[string]change{}
	for file, f := range slices.Backward(s.snapshots) {
		err := f.search(ctx, q, func(page int, key, value []byte) bool {
			// Files and pages come newest first, but the entries within a page oldest first. So an
			// entry replaces a known version only if both are in the same page.
			if c, seen := newest[string(key)]; bytes.HasPrefix(key, q.prefix) && (!seen || c.file == file && c.page == page) {
				newest[string(key)] = change{bytes.Clone(value), file, page}
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return newest, nil
}

// scan merges the changes in the snapshot files with the entries of the database, in key order. A
// change replaces the database's entry for its key, and a deletion hides that entry.
func (s source) scan(ctx context.Context, q *query, visit func(key, value []byte) error) error {
	changes, err := s.changes(ctx, q)
	if err != nil {
		return err
	}
	keys := slices.Sorted(maps.Keys(changes))
	// visitChangesWhile consumes the changed keys, smallest first, as long as due accepts them.
	visitChangesWhile := func(due func(key string) bool) (err error) {
		for ; err == nil && len(keys) > 0 && due(keys[0]); keys = keys[1:] {
			if value := changes[keys[0]].value; value != nil {
				err = visit([]byte(keys[0]), value)
			}
		}
		return err
	}
	err = s.scanDatabase(ctx, q, func(key, value []byte) error {
		if _, replaced := changes[string(key)]; replaced {
			return context.Cause(ctx)
		}
		if err := visitChangesWhile(func(changed string) bool { return changed < string(key) }); err != nil {
			return err
		}
		if err := visit(key, value); err != nil {
			return err
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return err
	}
	return visitChangesWhile(func(string) bool { return true })
}

func (s source) scanDatabase(ctx context.Context, q *query, visit func(key, value []byte) error) error {
	if s.database == nil {
		return nil
	}
	db, err := s.database.load(ctx)
	if err != nil {
		return err
	}
	return db.Scan(q.table, q.group, q.prefix, visit)
}
