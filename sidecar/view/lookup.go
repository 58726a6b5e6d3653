package view

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// maxKeyBytes limits the rendered entries of one key in a table that has several for each key.
const maxKeyBytes = 16 << 20

// lookup collects the entries of one record key.
type lookup struct {
	*reader
	key    []byte
	group  record.KeyGroup
	values verb.GroupValues
	// found has the JSON for each table of reader.shown. Several entries are separated by commas.
	found [][]byte
}

// get returns the row of a key, or nil if the key has no entry to show.
func (r *reader) get(ctx context.Context, key []byte) (*Row, error) {
	l := lookup{reader: r, key: key, group: record.GroupOf(key, r.view.groups), values: verb.GroupValues{}, found: make([][]byte, len(r.shown))}
	for _, t := range r.perGroup {
		value, found, err := l.read(ctx, t.Name, nil)
		if err != nil {
			return nil, err
		}
		if found {
			l.values[t.Name] = value
		}
	}
	r.begin(key)
	var scanned []int
	for i := range r.shown {
		needsScan, err := l.find(ctx, i)
		if err != nil {
			return nil, err
		}
		if needsScan {
			scanned = append(scanned, i)
		}
	}
	if err := l.scanTables(ctx, scanned); err != nil {
		return nil, err
	}
	for i := range r.shown {
		r.add(&r.shown[i], l.found[i])
	}
	if len(r.row.Value) == 0 {
		return nil, nil
	}
	return &r.row, nil
}

func (l *lookup) read(ctx context.Context, table string, key []byte) (value []byte, found bool, err error) {
	if value, found, err = l.view.state.get(ctx, l.row.Operator, table, l.group, key); err != nil {
		err = l.readError(err)
	}
	return value, found, err
}

func (l *lookup) readError(err error) error {
	return fmt.Errorf("state of operator %s in %s: %w", l.row.Operator, l.view.Origin, err)
}

// find does what a point lookup can do for table i, and reports whether the table must be scanned.
func (l *lookup) find(ctx context.Context, i int) (needsScan bool, err error) {
	t := &l.shown[i]
	if t.Keys != verb.RecordKeys {
		if t.Marker == nil {
			return true, nil
		}
		_, needsScan, err = l.read(ctx, t.Name, t.Marker)
		return needsScan, err
	}
	value, found, err := l.read(ctx, t.Name, l.key)
	if found && err == nil {
		l.found[i], err = l.render(t, verb.Entry{Table: t.Name, Group: l.group, Key: l.key, Value: value}, l.values)
	}
	return false, err
}

// scanTables scans the key group in the given tables, because stored state has no index of key
// prefixes. The state is assembled once for all of them.
func (l *lookup) scanTables(ctx context.Context, tables []int) error {
	if len(tables) == 0 {
		return nil
	}
	err := l.view.state.scanGroup(ctx, l.row.Operator, l.group, func(s scan) error {
		for _, i := range tables {
			if err := l.scanTable(ctx, s, i); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("this lookup reads the state of a whole subtask; use weir state get, which has no time limit: %w", err)
	}
	if err != nil {
		return l.readError(err)
	}
	return nil
}

func (l *lookup) scanTable(ctx context.Context, s scan, i int) error {
	t := &l.shown[i]
	for e, err := range s(ctx, t.Name) {
		if err != nil || e.Group > l.group {
			return err
		}
		if e.Group < l.group {
			continue
		}
		parts, err := l.parts(t, verb.Entry(e), l.values)
		for j := 0; j < len(parts) && err == nil; j++ {
			if bytes.Equal(parts[j].Key, l.key) {
				err = l.collect(i, parts[j])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *lookup) collect(i int, p verb.Part) error {
	text, err := l.renderPart(p)
	if err != nil || text == nil {
		return err
	}
	if len(l.found[i]) > 0 {
		l.found[i] = append(l.found[i], ',')
	}
	if l.found[i] = append(l.found[i], text...); len(l.found[i]) > maxKeyBytes {
		return fmt.Errorf("key %q has more than %d MiB of entries; use weir state dump", l.key, maxKeyBytes>>20)
	}
	return nil
}
