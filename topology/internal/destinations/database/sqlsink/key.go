package sqlsink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

// The key columns of a row come from the record's Kafka key, because a tombstone has no value to
// take them from. A key may be plain text, a binary number, a JSON list or a JSON object. This file
// splits it into the columns, and checks that fields of the same names agree with it.

var (
	errNoKey = errors.New("the record has no key; set the sink's key for later records, " +
		"and skip this one or set rejects")
	errNullKey = errors.New("this part of the record's key is null or missing; give it a default with ?? for later " +
		"records, and skip this one or set rejects")
	errOtherKey = errors.New("the record's key differs from the field of this name; give the records that " +
		"field as their key, tombstones too, or name another column in postgres.key or mysql.key")
)

// UntypedKey stands for the unknown type of a part of a key. It is the type string, because any key
// can be stored as a string.
var UntypedKey = &schema.Type{Kind: schema.String}

// setKey fills the key columns of a row from a Kafka key. The row already has the fields of the
// record's value. The key is read as JSON if there are several key columns, if its format is json,
// or if the column is an array. A key such as {"id":7}, which names the only key column, is read as
// JSON too. Any other key goes into the column whole.
func (b *batch) setKey(t *table, row []cell, key []byte) error {
	format := t.target.KeyFormat
	if key == nil {
		return errNoKey
	}
	if fixedwidth.IsFormat(format) {
		text, err := fixedwidth.Decode(nil, format, key)
		if err != nil {
			return fmt.Errorf("the record's key is invalid: %w", err)
		}
		key = text
	}

	c := &t.columns[t.key[0]]
	if len(t.key) > 1 || format == "json" || c.array {
		return b.setJSONKey(t, row, key)
	}

	switch named := t.namesItsColumn(key); {
	// In a text column, an older row may have the whole key {"id":"x"} instead of x; see wholeKey.
	case named && c.takesWholeKeys:
		return b.setNamedTextKey(t, row, key)
	case named:
		return b.setJSONKey(t, row, key)
	}

	convert := c.appendText
	// Only a key of the type bytes arrives in base64. A binary column takes any other key as it is.
	if c.class == bytesClass && t.target.Key[0].Type.Kind != schema.Bytes {
		convert = c.codec.appendBytes
	}
	text, err := convert(b.text, key)
	if err == nil {
		err = b.setKeyCell(c, &row[t.key[0]], text)
	}
	return c.describe(err)
}

// namesItsColumn reports whether the key for a single column is an object such as {"id":7}. A json or
// bytea column takes the whole key, and so does any column if the pipeline computes keys as strings.
func (t *table) namesItsColumn(key []byte) bool {
	class := t.columns[t.key[0]].class
	if t.target.TextKey || class == jsonClass || class == bytesClass {
		return false
	}
	if !bytes.HasPrefix(lazyjson.Trim(key), []byte("{")) {
		return false
	}

	parts := keyParts(t, key)
	return len(parts) == 1 && parts[0] != nil
}

// setJSONKey fills the key columns from the parts of a key in JSON. No part may be null or missing.
func (b *batch) setJSONKey(t *table, row []cell, key []byte) error {
	parts := keyParts(t, key)
	if len(parts) != len(t.key) {
		return fmt.Errorf("the record's key is not a JSON list or object with exactly the parts (%s); "+
			"set the sink's key to such a list",
			t.names(t.key))
	}
	for n, i := range t.key {
		c := &t.columns[i]
		if parts[n] == nil || isNull(parts[n]) {
			return c.describe(errNullKey)
		}
		text, err := c.appendValue(b.text, parts[n])
		if err == nil {
			err = b.setKeyCell(c, &row[i], text)
		}
		if err != nil {
			return c.describe(err)
		}
	}
	return nil
}

// keyParts splits a key in JSON: a list by position, and an object by the names of the key columns.
// It returns nil for invalid JSON, and for an object with other members. A member that an object
// lacks is a nil part. A scalar is a single part, and so is a list if there is only one key column.
func keyParts(t *table, key []byte) (parts [][]byte) {
	key, err := lazyjson.Value(key)
	switch {
	case err != nil:
	case key[0] == '{':
		if parts, err = namedParts(t, key); err != nil {
			parts, err = connectParts(t, key)
		}
	case key[0] == '[' && len(t.key) > 1:
		var elements [][]byte
		err = lazyjson.Elements(key, func(element []byte) error {
			elements = append(elements, element)
			if len(elements) > len(t.key) {
				return errOtherKey
			}
			return nil
		})
		parts = elements
	default:
		parts = [][]byte{key}
	}
	if err != nil {
		return nil
	}
	return parts
}

// namedParts returns the members of a JSON object in the order of the key columns. It fails for a
// member that names no key column, or names one a second time.
func namedParts(t *table, object []byte) ([][]byte, error) {
	parts := make([][]byte, len(t.key))
	return parts, lazyjson.Members(object, func(name, value []byte) error {
		i, found := t.find(string(name))
		n := slices.Index(t.key, i)
		if !found || n < 0 || parts[n] != nil {
			return errOtherKey
		}
		parts[n] = value
		return nil
	})
}

// connectParts splits a key in the envelope that Kafka Connect writes with schemas.enable.
func connectParts(t *table, object []byte) ([][]byte, error) {
	members := make([][]byte, 2)
	err := lazyjson.Fields(object, []string{"schema", "payload"}, members)
	if err != nil || members[0] == nil || !bytes.HasPrefix(members[1], []byte("{")) {
		return nil, errOtherKey
	}
	return namedParts(t, members[1])
}

// setKeyCell stores the part of a key that was appended to b.text. A field of the same name must
// agree with it, because the row would otherwise lose that field. Keys are canonical, so 1.50 in a
// field is 1.5 in the key. JSON columns are not compared.
func (b *batch) setKeyCell(c *column, to *cell, appended []byte) error {
	field := *to
	*to = b.keep(appended)
	if field.state != hasText || c.class == jsonClass {
		return nil
	}

	own, key := b.textOf(field), b.textOf(*to)
	if !bytes.Equal(trimFraction(own), trimFraction(key)) && !c.sameNumber(own, key) {
		return errOtherKey
	}
	return nil
}

// sameNumber reports whether two texts are one number to the column, as 1.0E-4 and 0.0001 are. For
// a floating-point column, equal doubles suffice. Any other column needs exactly equal numbers.
func (c *column) sameNumber(a, b []byte) bool {
	x, errA := strconv.ParseFloat(string(a), 64)
	y, errB := strconv.ParseFloat(string(b), 64)
	switch {
	case errA != nil || errB != nil || x != y || !json.Valid(a) || !json.Valid(b):
		return false
	// A zero skips the exact comparison, because its text can have an exponent that is too large
	// for big.Rat.
	case c.class == floatClass, x == 0:
		return true
	}

	exactA, okA := new(big.Rat).SetString(string(a))
	exactB, okB := new(big.Rat).SetString(string(b))
	return okA && okB && exactA.Cmp(exactB) == 0
}
