package view

import (
	"encoding/base64"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
)

// Row is what an operator keeps for one key. As JSON it is one line:
//
//	{"checkpoint":41,"taken":"2026-01-31T09:00:00Z","operator":"per_page","key":"/home","value":{"views":3}}
//
// A savepoint has its name under savepoint as well. A key that is no text is under key_base64
// instead. last_record is the time of the last record of the key, where the operator keeps that.
//
// Value depends on the state tables that the view shows for the operator. If there are several, or
// one with composite or mixed keys, Value is an object with a member for each table. If one of the
// tables is marked verb.TableSpec.Main, the members of its entry also appear directly in that
// object. For a table with composite or mixed keys, the member is a list of entries. In a Row from
// [View.Get] that list has all entries of the key, and in one from [View.Dump] it has one.
//
// If an operator has state and its results form a table, a Row from [View.Get] also has the key's
// current result, in the JSON member "row".
type Row struct {
	Origin
	Operator string
	// Key is the key itself, Value a JSON value: for an aggregate, an object with its fields.
	Key, Value []byte
	LastRecord time.Time

	result []byte // the JSON member "row", or nil
	shown  []byte // the key as JSON, or nil if the key is not text
}

// Origin identifies the checkpoint or savepoint that is read.
type Origin struct {
	Checkpoint record.CheckpointID
	// Savepoint is the savepoint's name, or "" for a checkpoint.
	Savepoint string
	// Taken is when the checkpoint was taken.
	Taken time.Time
}

// AppendJSON appends the row to dst.
func (r *Row) AppendJSON(dst []byte) []byte {
	dst = append(dst, `{"checkpoint":`...)
	dst = strconv.AppendInt(dst, int64(r.Checkpoint), 10)
	if r.Savepoint != "" {
		dst = lazyjson.AppendQuoted(append(dst, `,"savepoint":`...), []byte(r.Savepoint))
	}
	dst = appendTime(dst, "taken", r.Taken)
	dst = lazyjson.AppendQuoted(append(dst, `,"operator":`...), []byte(r.Operator))
	if r.shown != nil {
		dst = append(append(dst, `,"key":`...), r.shown...)
	} else {
		dst = base64.StdEncoding.AppendEncode(append(dst, `,"key_base64":"`...), r.Key)
		dst = append(dst, '"')
	}
	dst = appendTime(dst, "last_record", r.LastRecord)
	if r.result != nil {
		dst = append(append(dst, `,"row":`...), r.result...)
	}
	return append(append(append(dst, `,"value":`...), r.Value...), '}')
}

func appendTime(dst []byte, name string, t time.Time) []byte {
	if t.IsZero() {
		return dst
	}
	dst = append(append(append(dst, `,"`...), name...), `":"`...)
	return append(t.UTC().AppendFormat(dst, time.RFC3339Nano), '"')
}
