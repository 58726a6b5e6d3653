package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/tabledef"
)

// maxJumps limits fileReader.jumps and fileReader.damage.
const maxJumps = 1 << 18

// fileReader delivers an Input as one partition, whose offsets count the rows.
type fileReader struct {
	pass
	in       *Input
	inbox    inbox
	notation notation
	// keyed is true for a table with a PRIMARY KEY.
	keyed bool
	// jumps has an entry for each row that does not start on the line after the previous row, up to
	// the newest maxJumps. line is the line on which the latest row starts.
	jumps []jump
	line  int
	// damage has the causes of the first damaged rows, by offset. A damaged row is one that the
	// file's reader could not parse, and has passed on for the job to reject; see
	// rowfile.Row.Damage.
	damage map[int64]error
}

// jump is the place in a file of the row with the given offset. The places of the rows up to the
// next jump follow from it, so messages can name a line without an entry for every row.
type jump struct {
	offset int64
	file   string
	line   int
}

func newFileReader(in *Input, declared []rowfile.Column) (*fileReader, error) {
	p, err := in.start(declared)
	// The number of rows is not known yet, so the inbox gets an end offset beyond any row. The job
	// takes all records before that offset as the initial content of a table, which is thus the
	// whole file.
	r := &fileReader{pass: p, in: in, inbox: inbox{end: math.MaxInt64 / 2}, line: -1, damage: map[int64]error{}}
	if in.pipe != nil {
		r.inbox.arrived = in.pipe.arrived
	}
	return r, err
}

// fileColumns returns the columns that a CSV file must have for t. The numbers of inferred columns are
// left to notation.
func fileColumns(t *tabledef.Table) (columns []rowfile.Column) {
	for _, c := range t.Fields {
		columns = append(columns, rowfile.Column{Name: c.Name.Text, IsNumber: !t.Inferred && c.Type.IsNumber()})
	}
	return columns
}

func (f *fileReader) inboxes() []*inbox { return []*inbox{&f.inbox} }

// fill queues the next chunk of the file if the inbox needs one. The records get the job's clock as
// their timestamp.
func (f *fileReader) fill(_ context.Context, now time.Time) error {
	box := &f.inbox
	if !box.hungry() {
		return nil
	}
	chunk, err := f.chunk()
	box.ended = errors.Is(err, io.EOF)
	if err != nil && !box.ended {
		return InputError{err}
	}
	for _, r := range chunk {
		if r.Value, err = f.valueOf(r); err != nil {
			return InputError{fmt.Errorf("%s:%d: %w", cmp.Or(r.File, f.in.name), r.Line, err)}
		}
		f.noteLine(r.File, r.Line)
		f.noteDamage(r.Damage)
		box.queue = append(box.queue, record.Record{Key: r.Key, Value: r.Value, Offset: box.next, Timestamp: now.UnixMilli()})
		box.next++
	}
	if box.ended && box.next == 0 {
		f.in.warn(f.in.name + ": the file has no records")
	}
	return nil
}

// valueOf returns the value of the record for a row. Rows that come from the section fill of a
// source (package fill) need no conversion. In other rows, CSV numbers in a notation such as
// decimal commas are rewritten as plain numbers, and a table with a key gets the field that tells
// whether the line deletes its row.
func (f *fileReader) valueOf(r rowfile.Row) ([]byte, error) {
	if f.in.filled != nil {
		return r.Value, nil
	}
	if r.Deletes && !f.keyed {
		return nil, errors.New("the line deletes a row, so the table needs a key; " +
			"write CREATE TABLE name (PRIMARY KEY (id) NOT ENFORCED)")
	}

	value, err := f.notation.rewrite(r.Value)
	if f.keyed {
		value = withDeleted(value, r.Deletes)
	}
	return value, err
}

// withDeleted returns the object with the added field tabledef.Deleted, which is true for a line
// that deletes its row, and otherwise null. A damaged row stays damaged.
func withDeleted(object []byte, deleted bool) []byte {
	if deleted {
		return rowfile.WithMember(object, `"`+tabledef.Deleted+`":true`)
	}
	return rowfile.WithMember(object, `"`+tabledef.Deleted+`":null`)
}

// noteLine records the place of the next row. At maxJumps, it forgets the older half of the jumps.
func (f *fileReader) noteLine(file string, line int) {
	if len(f.jumps) == maxJumps {
		f.jumps = slices.Delete(f.jumps, 0, maxJumps/2)
	}
	if line != f.line+1 || file != f.jumps[len(f.jumps)-1].file {
		f.jumps = append(f.jumps, jump{f.inbox.next, file, line})
	}
	f.line = line
}

func (f *fileReader) place(_ int32, offset int64) string {
	for _, j := range slices.Backward(f.jumps) {
		if j.offset <= offset {
			return fmt.Sprintf("%s:%d", cmp.Or(j.file, f.in.name), int64(j.line)+offset-j.offset)
		}
	}
	return fmt.Sprintf("row %d of %s", offset+1, f.in.name)
}

func (f *fileReader) noteDamage(cause error) {
	if cause != nil && len(f.damage) < maxJumps {
		f.damage[f.inbox.next] = cause
	}
}

// causeAt returns why the record at offset has failed. For a row that the file's reader could not
// parse, that is the reader's error. Otherwise it is ofJob, the cause that the job has reported.
func (s feedSource) causeAt(offset int64, ofJob string) string {
	if f, ok := s.reader.(*fileReader); ok && f.damage[offset] != nil {
		return f.damage[offset].Error()
	}
	return ofJob
}
