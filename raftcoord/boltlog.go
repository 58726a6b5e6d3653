package raftcoord

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// boltLog stores Raft's log and votes in one bbolt file. Each transaction is synced to the disk
// before it returns. docs/internals/decisions/003-log-of-raft.md explains why Weir uses neither
// hashicorp/raft-wal nor hashicorp/raft-boltdb.
type boltLog struct{ db *bbolt.DB }

// The buckets of the file.
var (
	entriesBucket = []byte("entries") //nolint:gochecknoglobals // Go has no []byte constants
	stableBucket  = []byte("stable")  //nolint:gochecknoglobals // likewise
)

// openWithin limits the wait for bbolt's file lock. The directory is locked first, so the file
// should always be free.
const openWithin = time.Second

const logFile = "log.db"

// openBoltLog opens the log in dir, and creates the file and its buckets if they are missing.
func openBoltLog(dir string) (*boltLog, error) {
	path := filepath.Join(dir, logFile)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout: openWithin, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
	})
	if err != nil {
		return nil, fmt.Errorf("Raft log in %s: %w", path, err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(entriesBucket)
		if err == nil {
			_, err = tx.CreateBucketIfNotExists(stableBucket)
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("Raft log in %s: %w", path, err), db.Close())
	}
	return &boltLog{db}, nil
}

// Close implements io.Closer.
func (l *boltLog) Close() error { return l.db.Close() }

// position returns the key of a log entry. Keys sort by index.
func position(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// FirstIndex implements raft.LogStore.
func (l *boltLog) FirstIndex() (uint64, error) { return l.end((*bbolt.Cursor).First) }

// LastIndex implements raft.LogStore.
func (l *boltLog) LastIndex() (uint64, error) { return l.end((*bbolt.Cursor).Last) }

// end returns the index of the first or the last entry, or 0 for an empty log. The argument is the
// cursor's method First or Last.
func (l *boltLog) end(of func(*bbolt.Cursor) (key, value []byte)) (index uint64, err error) {
	err = l.db.View(func(tx *bbolt.Tx) error {
		if k, _ := of(tx.Bucket(entriesBucket).Cursor()); k != nil {
			index = binary.BigEndian.Uint64(k)
		}
		return nil
	})
	return index, err
}

// GetLog implements raft.LogStore. It must return raft.ErrLogNotFound unwrapped, because Raft tests
// for it with ==.
func (l *boltLog) GetLog(index uint64, log *raft.Log) error {
	return l.db.View(func(tx *bbolt.Tx) error {
		text := tx.Bucket(entriesBucket).Get(position(index))
		if text == nil {
			return raft.ErrLogNotFound
		}
		return decodeEntry(text, log)
	})
}

// StoreLog implements raft.LogStore.
func (l *boltLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements raft.LogStore.
func (l *boltLog) StoreLogs(logs []*raft.Log) error {
	return l.db.Update(func(tx *bbolt.Tx) error {
		for _, log := range logs {
			text, err := encodeEntry(log)
			if err == nil {
				err = tx.Bucket(entriesBucket).Put(position(log.Index), text)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRange implements raft.LogStore.
func (l *boltLog) DeleteRange(first, last uint64) error {
	return l.db.Update(func(tx *bbolt.Tx) error {
		c := tx.Bucket(entriesBucket).Cursor()
		for k, _ := c.Seek(position(first)); k != nil && bytes.Compare(k, position(last)) <= 0; k, _ = c.Next() {
			if err := c.Delete(); err != nil {
				return err
			}
		}
		return nil
	})
}

// errKeyNotFound reports a vote or term that was never set. Raft recognizes it by its text, which
// must not change.
var errKeyNotFound = errors.New("not found")

// Get implements raft.StableStore.
func (l *boltLog) Get(key []byte) (value []byte, err error) {
	err = l.db.View(func(tx *bbolt.Tx) error {
		found := tx.Bucket(stableBucket).Get(key)
		if found == nil {
			return errKeyNotFound
		}
		value = bytes.Clone(found)
		return nil
	})
	return value, err
}

// Set implements raft.StableStore.
func (l *boltLog) Set(key, value []byte) error {
	return l.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(stableBucket).Put(key, value) })
}

// GetUint64 implements raft.StableStore.
func (l *boltLog) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != len(position(0)) {
		return 0, fmt.Errorf("%s in the Raft log has %d bytes: %w", key, len(value), ErrFormat)
	}
	return binary.BigEndian.Uint64(value), nil
}

// SetUint64 implements raft.StableStore.
func (l *boltLog) SetUint64(key []byte, value uint64) error { return l.Set(key, position(value)) }

// entryFormat is the version of entries.
const entryFormat = 1

// entry is a raft.Log as the file has it.
type entry struct {
	Format     int          `json:"format"`
	Index      uint64       `json:"index"`
	Term       uint64       `json:"term"`
	Type       raft.LogType `json:"type"`
	Data       []byte       `json:"data,omitempty"`
	Extensions []byte       `json:"extensions,omitempty"`
	AppendedAt time.Time    `json:"appended_at"`
}

func encodeEntry(l *raft.Log) ([]byte, error) {
	return json.Marshal(entry{entryFormat, l.Index, l.Term, l.Type, l.Data, l.Extensions, l.AppendedAt})
}

func decodeEntry(text []byte, l *raft.Log) error {
	var e entry
	if err := json.Unmarshal(text, &e); err != nil {
		return fmt.Errorf("Raft log entry: %w", err)
	}
	if e.Format != entryFormat {
		return fmt.Errorf("an entry of version %d in the Raft log: %w", e.Format, ErrFormat)
	}
	*l = raft.Log{
		Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, Extensions: e.Extensions, AppendedAt: e.AppendedAt,
	}
	return nil
}
