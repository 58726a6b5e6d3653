// Package datagen makes the rows of a SQL table with the connector datagen.
//
// The rows depend only on the table's name, its options and the start time. Two sources of one table
// therefore get the same rows.
package datagen

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/connector"
)

// sampleRows is the length of an endless table in a run that must end.
const sampleRows = 1000

// Table generates the rows of one table in order, from the first. One goroutine uses it.
type Table struct {
	connector.Generator
	name   string
	random *rand.Rand
	start  time.Time
	// made counts the rows so far.
	made int64
}

// New returns a table whose first row has the time start.
func New(name string, g *connector.Generator, start time.Time) *Table {
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(name))))
	return &Table{Generator: *g, name: name, random: random, start: start.UTC()}
}

// Bound limits an endless table to sampleRows rows, and passes a message about that to warn. It
// does nothing for a table that has an end.
func (t *Table) Bound(warn func(string)) {
	if t.Rows == connector.Endless {
		t.Rows = sampleRows
		warn(fmt.Sprintf("%s has no end, so this run reads its first %d rows; 'number-of-rows' sets another count",
			t.name, sampleRows))
	}
}

// Ended reports whether all rows have been made.
func (t *Table) Ended() bool { return t.made >= t.Rows }

// Due returns the time of the next row. The rows are spaced evenly, at t.PerSecond rows a second.
func (t *Table) Due() time.Time {
	seconds, rest := t.made/t.PerSecond, t.made%t.PerSecond
	return t.start.Add(time.Duration(seconds)*time.Second + time.Duration(rest*int64(time.Second)/t.PerSecond))
}

// Next returns the next row as a JSON object, and its time.
func (t *Table) Next() (object []byte, at time.Time) {
	object, at = t.appendValue(nil, &t.Row), t.Due()
	t.made++
	return object, at
}

func (t *Table) appendNullable(dst []byte, f *connector.Generated) []byte {
	if f.NullRate > 0 && t.random.Float64() < f.NullRate {
		return append(dst, "null"...)
	}
	return t.appendValue(dst, f)
}

// longestInterval bounds a generated INTERVAL, in the unit of its type: milliseconds or months.
const longestInterval = 10_000

// appendValue appends a value of f for the next row as JSON. Timestamps are Unix milliseconds, at
// most f.MaxPast before the time of the row.
func (t *Table) appendValue(dst []byte, f *connector.Generated) []byte {
	switch kind := f.Type.Kind; {
	case f.Sequence && kind == types.String:
		return fmt.Appendf(dst, `"%d"`, f.Low.Int64()+t.made)
	case f.Sequence:
		return strconv.AppendInt(dst, f.Low.Int64()+t.made, 10)
	case f.Type.IsNumber():
		return append(dst, t.number(f)...)
	case f.Type.IsTimestamp():
		return strconv.AppendInt(dst, t.Due().UnixMilli()-t.random.Int64N(f.MaxPast.Milliseconds()+1), 10)
	case f.Type.IsInterval():
		return strconv.AppendInt(dst, t.random.Int64N(longestInterval), 10)
	case kind == types.Date:
		return strconv.AppendQuote(dst, t.Due().Format(time.DateOnly))
	case kind == types.Time:
		return strconv.AppendQuote(dst, t.Due().Format("15:04:05.000"))
	case kind == types.Bytes:
		return strconv.AppendQuote(dst, base64.StdEncoding.EncodeToString(t.text(f)))
	case kind == types.Boolean:
		return strconv.AppendBool(dst, t.random.IntN(2) == 1)
	case kind == types.Array:
		return t.appendArray(dst, f)
	case kind == types.Map:
		return t.appendMap(dst, f)
	case kind == types.Struct:
		return t.appendRow(dst, f)
	}
	return lazyjson.AppendQuoted(dst, t.text(f))
}

// number returns a random decimal with f.Scale digits after the point. f.Low and f.High are its
// inclusive bounds in units of the last digit, such as 150 for 1.50.
func (t *Table) number(f *connector.Generated) string {
	count := new(big.Int).Sub(f.High, f.Low)
	count.Add(count, big.NewInt(1))

	n := new(big.Int)
	// n gets over 64 more random bits than count has, so that n modulo count has no noticeable bias.
	for range count.BitLen()/64 + 2 {
		n.Lsh(n, 64).Add(n, new(big.Int).SetUint64(t.random.Uint64()))
	}
	n.Mod(n, count).Add(n, f.Low)

	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(f.Scale)), nil)
	return new(big.Rat).SetFrac(n, unit).FloatString(f.Scale)
}

// text returns f.Length random hexadecimal digits, or from 1 to f.Length of them if f.Varies is
// set.
func (t *Table) text(f *connector.Generated) []byte {
	const digits = "0123456789abcdef"
	length := f.Length
	if f.Varies {
		length = 1 + t.random.Int64N(length)
	}

	text := make([]byte, length)
	for i := range text {
		text[i] = digits[t.random.IntN(len(digits))]
	}
	return text
}

func (t *Table) appendArray(dst []byte, f *connector.Generated) []byte {
	dst = append(dst, '[')
	for range f.Length {
		dst = t.appendNullable(separated(dst), &f.Parts[0])
	}
	return append(dst, ']')
}

// appendMap appends a MAP as a JSON object. f.Parts describes the key and then the value. A key
// that is drawn twice is left out, so the object may have fewer than f.Length members.
func (t *Table) appendMap(dst []byte, f *connector.Generated) []byte {
	dst = append(dst, '{')
	taken := map[string]bool{}
	for range f.Length {
		key := t.memberName(&f.Parts[0])
		if !taken[string(key)] {
			taken[string(key)] = true
			dst = append(separated(dst), key...)
			dst = t.appendNullable(append(dst, ':'), &f.Parts[1])
		}
	}
	return append(dst, '}')
}

// memberName returns a random key of a MAP as a JSON string, because JSON has no other member
// names. A timestamp is written in RFC 3339.
func (t *Table) memberName(f *connector.Generated) []byte {
	key := t.appendValue(nil, f)
	if key[0] == '"' {
		return key
	}
	if millis, err := strconv.ParseInt(string(key), 10, 64); err == nil && f.Type.IsTimestamp() {
		key = time.UnixMilli(millis).UTC().AppendFormat(nil, time.RFC3339Nano)
	}
	return lazyjson.AppendQuoted(nil, key)
}

func (t *Table) appendRow(dst []byte, f *connector.Generated) []byte {
	dst = append(dst, '{')
	for i := range f.Parts {
		dst = lazyjson.AppendQuoted(separated(dst), []byte(f.Parts[i].Name))
		dst = t.appendNullable(append(dst, ':'), &f.Parts[i])
	}
	return append(dst, '}')
}

// separated appends a comma, unless dst ends with the start of an array or an object.
func separated(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '[' || last == '{' {
		return dst
	}
	return append(dst, ',')
}
