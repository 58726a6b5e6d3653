package lsm

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// Pebble's formats are pinned. Pebble upgrades a database to the configured version when it opens
// it, so following pebble.FormatNewest would let a library upgrade write checkpoints that the
// previous release cannot read. Raising either constant requires a new value of
// record.StateHandle.Format, so that the previous release refuses such a checkpoint.
const (
	pebbleMajorVersion = pebble.FormatValueSeparation // 24
	sstableFormat      = sstable.TableFormatPebblev7  // of the SSTables that Weir writes itself
)

// A database stores its metadata under the keys that begin with four zero bytes. No table uses
// those keys, because an ordinary key begins with the table ID plus one. The next two bytes are
// aboutFormat or aboutTables.
const (
	// aboutFormat marks the format record. Its value is databaseFormat and the number of key
	// groups, four big-endian bytes each.
	aboutFormat = 0
	// aboutTables is followed in the key by a table ID. The value is that table's name.
	aboutTables = 1

	// databaseFormat is the version of the layout of keys and entries in a database.
	databaseFormat = 2
)

// aboutKey returns the metadata key for aboutFormat or aboutTables. That number takes the place of
// the key group in an ordinary database key.
func aboutKey(group uint16) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, 0), group)
}

// TableNames returns the names of the tables by ID. It checks the format of the database, and that
// it was written with the given number of key groups.
func (d *DB) TableNames(groups int) ([]string, error) {
	value, closer, err := d.db.Get(aboutKey(aboutFormat))
	if err != nil {
		return nil, fmt.Errorf("reading the format record of the state database: %w", layout.AsCorrupt(err))
	}
	defer closer.Close()
	// The version is checked before the length, because another version may have another length.
	if len(value) < 4 || binary.BigEndian.Uint32(value) != databaseFormat {
		return nil, fmt.Errorf("state database: %w", layout.ErrFormat)
	}
	if len(value) != 8 {
		return nil, fmt.Errorf("state database: malformed format record: %w", layout.ErrCorrupt)
	}
	if stored := binary.BigEndian.Uint32(value[4:]); stored != uint32(groups) {
		return nil, layout.KeyGroupMismatch(int64(stored), groups)
	}
	var names []string
	err = d.scan(aboutKey(aboutTables), aboutKey(aboutTables+1), func(key, value []byte) error {
		if len(key) != layout.PrefixSize+4 || binary.BigEndian.Uint32(key[layout.PrefixSize:]) != uint32(len(names)) {
			return fmt.Errorf("state database: table IDs are not consecutive: %w", layout.ErrCorrupt)
		}
		names = append(names, string(value))
		return nil
	})
	return names, err
}

func aboutFormatValue(groups int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, databaseFormat), uint32(groups))
}

// writeAbout writes the metadata, which sorts before all entries: the format, and the names of the
// tables with an ID of at least from.
func writeAbout(w *sstable.Writer, groups int, tables []string, from int) error {
	if err := w.Set(aboutKey(aboutFormat), aboutFormatValue(groups)); err != nil {
		return err
	}
	for id := from; id < len(tables); id++ {
		key := binary.BigEndian.AppendUint32(aboutKey(aboutTables), uint32(id)) //nolint:gosec // tables are few
		if err := w.Set(key, []byte(tables[id])); err != nil {
			return err
		}
	}
	return nil
}
