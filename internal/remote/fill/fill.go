// Package fill reads the rows with which a job fills the topic of a source: constants, files, or a
// database table. It holds one row in memory.
package fill

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/internal/remote/dblookup"
)

// Input describes the rows. One of Rows, Files and Table is set.
type Input struct {
	// Rows are JSON objects.
	Rows  []string
	Files *Files
	Table *dblookup.Options
	// Key names the columns of the record's key. The key is written as a JSON object with those
	// members.
	Key []string
	// Strict is true if the source's on_error would stop the job at a row that is not valid JSON.
	// Input.Read then returns an error for such a row, instead of passing it on to the topic.
	Strict bool
}

// String names the input for messages.
func (in *Input) String() string {
	switch {
	case in.Files != nil:
		return in.Files.Path
	case in.Table != nil:
		return in.Table.Title()
	}
	return "constant rows"
}

// Topic returns the default topic of a source. Its name ends in a hash of a description of the
// input. Checkpoints store the name, so it must never change: a new option may add to the
// description only when it is set.
//
// Sources with equal constant rows share a topic. For files and tables the source's name is part of
// the description, because equal descriptions can mean different rows, such as the tables of two
// databases, or a file on two days.
func (in *Input) Topic(job, source string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "rows %q key %q", in.Rows, in.Key)
	if in.Files != nil {
		in.Files.describe(&b)
	}
	if t := in.Table; t != nil {
		fmt.Fprintf(&b, " table %q %q", t.Name.Schema, t.Name.Table)
		for _, c := range t.Columns {
			fmt.Fprintf(&b, " %q", c.Name)
		}
		if t.LocalTimes != nil {
			fmt.Fprintf(&b, " local %q", t.LocalTimes)
		}
	}
	if in.Files != nil || in.Table != nil {
		fmt.Fprintf(&b, " source %q", source)
	}

	sum := sha256.Sum256([]byte(b.String()))
	return fmt.Sprintf("%s-weir-fill-%x", job, sum[:6])
}

// TopicSettings returns the settings of a new topic, which keeps its rows for the life of the job.
func TopicSettings() map[string]string {
	return map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
}

var errStopped = errors.New("the caller needs no more rows")

// Read returns the rows. An error is the last element. A deletion has a Key and no Value.
func (in *Input) Read(ctx context.Context) iter.Seq2[rowfile.Row, error] {
	return func(yield func(rowfile.Row, error) bool) {
		err := in.each(ctx, func(r rowfile.Row) error {
			if err := in.complete(&r); err != nil {
				return fmt.Errorf("%s:%d: %w", r.File, r.Line, err)
			}
			if !yield(r, nil) {
				return errStopped
			}
			return context.Cause(ctx)
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(rowfile.Row{}, err)
		}
	}
}

// each visits the rows of whichever input is set. Rows that are not from a file get the input's name
// and their number in place of a file and a line, for errors.
func (in *Input) each(ctx context.Context, visit func(rowfile.Row) error) error {
	if in.Files != nil {
		return in.Files.each(visit)
	}

	name, count := in.String(), 0
	visitObject := func(object []byte) error {
		count++
		return visit(rowfile.Row{File: name, Line: count, Value: object})
	}
	if in.Table != nil {
		return dblookup.Scan(ctx, in.Table, visitObject)
	}

	for _, text := range in.Rows {
		if err := visitObject([]byte(text)); err != nil {
			return err
		}
	}
	return nil
}

// complete checks a row, gives it its key, and drops the value of a deletion. A deletion needs a
// key. A damaged row is an error only if in.Strict is set. Otherwise it is passed on, so that the
// source's on_error can deal with it.
func (in *Input) complete(r *rowfile.Row) error {
	if r.Deletes && in.Key == nil {
		return errors.New("the line deletes a row, and this input is a stream; remove it, or use weir sql --input")
	}
	if in.Strict && r.Damage != nil {
		return r.Damage
	}
	if in.Strict {
		if _, err := lazyjson.Value(r.Value); err != nil {
			return fmt.Errorf("%w; correct the row, or let on_error drop it", err)
		}
	}

	if in.Key != nil {
		r.Key = in.keyOf(r.Value)
	}
	if r.Deletes {
		r.Value = nil
	}
	return nil
}

// keyOf returns the members of object that in.Key names, as a JSON object. It returns nil for a
// damaged row, which the source treats as a record error.
func (in *Input) keyOf(object []byte) []byte {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return nil
	}

	key := []byte("{}")
	for _, name := range in.Key {
		if value := members[name]; value != nil {
			key = rowfile.WithMember(key, fmt.Sprintf("%s:%s", lazyjson.AppendQuoted(nil, []byte(name)), value))
		}
	}
	return key
}
