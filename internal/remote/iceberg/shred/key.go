package shred

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
)

// The key columns come from a record's Kafka key, because a tombstone has no value. The forms of a
// key are those that a database takes: plain text, a binary number, a JSON list or a JSON object.

var errNotParts = errors.New("the key has other parts")

type keyColumn struct {
	*parquetfile.Node
	leaf *datafile.Leaf
	// place is the column's index among those of the table.
	place int
	// plain is the memory of the column's value.
	plain []byte
}

// Key returns the values of the key columns for the key of a record.
func (s *Shredder) Key(key []byte) (parquet.Row, error) {
	if key == nil {
		return nil, errors.New("the record has no key, but the table has a primary key")
	}
	if err := s.split(key); err != nil {
		return nil, err
	}
	s.keyValues = s.keyValues[:0]
	for i, part := range s.keyParts {
		n := &s.key[i]
		if part == nil || part[0] == 'n' {
			return nil, fmt.Errorf("key column %s: this part of the record's key is null or missing", n.Name)
		}
		plain, fits := n.Parse(n.plain[:0], part)
		if !fits {
			return nil, fmt.Errorf("key column %s: %w", n.Name, n.Misfit)
		}
		n.plain, s.substitutes[n.place] = plain, part
		s.keyValues = append(s.keyValues, n.Kind.Value(plain))
	}
	return s.keyValues, nil
}

// split sets s.keyParts.
func (s *Shredder) split(key []byte) (err error) {
	format := s.target.KeyFormat
	if fixedwidth.IsFormat(format) {
		if key, err = fixedwidth.Decode(nil, format, key); err != nil {
			return fmt.Errorf("the record's key is invalid: %w", err)
		}
	}
	if !utf8.Valid(key) {
		return errors.New("the record's key is not UTF-8")
	}

	if len(s.key) > 1 || format == "json" {
		if s.splitJSON(key) != nil {
			return fmt.Errorf("the record's key is not a JSON list or object with exactly the parts (%s)",
				strings.Join(s.target.Key, ", "))
		}
		return nil
	}
	if !s.target.TextKey && bytes.HasPrefix(key, []byte("{")) && s.splitJSON(key) == nil && s.keyParts[0] != nil {
		return nil
	}
	s.keyText = s.key[0].FromText(s.keyText[:0], key)
	s.keyParts = append(s.keyParts[:0], s.keyText)
	return nil
}

func (s *Shredder) splitJSON(key []byte) error {
	key, err := lazyjson.Value(key)
	s.keyParts = s.keyParts[:0]
	switch {
	case err != nil:
	case key[0] == '{':
		if err = s.splitObject(key); err != nil {
			err = s.splitEnvelope(key)
		}
	case key[0] == '[':
		err = lazyjson.Elements(key, func(part []byte) error {
			if len(s.keyParts) == len(s.key) {
				return errNotParts
			}
			s.keyParts = append(s.keyParts, part)
			return nil
		})
	default:
		s.keyParts = append(s.keyParts, key)
	}
	if err == nil && len(s.keyParts) != len(s.key) {
		return errNotParts
	}
	return err
}

func (s *Shredder) splitObject(object []byte) error {
	s.keyParts = slices.Grow(s.keyParts[:0], len(s.key))[:len(s.key)]
	clear(s.keyParts)
	return lazyjson.Members(object, func(name, value []byte) error {
		i := slices.Index(s.target.Key, string(name))
		if i < 0 || s.keyParts[i] != nil {
			return errNotParts
		}
		s.keyParts[i] = value
		return nil
	})
}

// splitEnvelope splits a key that Kafka Connect has written with schemas.enable.
func (s *Shredder) splitEnvelope(object []byte) error {
	members := make([][]byte, 2)
	if lazyjson.Fields(object, []string{"schema", "payload"}, members) != nil || members[0] == nil || members[1] == nil {
		return errNotParts
	}
	return s.splitObject(members[1])
}

// checkKey refuses a row whose key columns differ from the record's key. No tombstone would find
// it.
func (s *Shredder) checkKey() error {
	for i, n := range s.key {
		if !parquet.Equal(n.leaf.AsKey(s.Value(n.First)), n.leaf.AsKey(s.keyValues[i])) {
			return fmt.Errorf("key column %s: the record's key differs from the field of this name; "+
				"give the records that field as their key", n.Name)
		}
	}
	return nil
}
