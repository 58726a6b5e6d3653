package query

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"time"

	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/sql/syntax"
)

// The limits of a chunk, which is what a query reads from a file at once.
const chunkRows, chunkBytes = 2048, 1 << 20

// InputError is a file that cannot be read as rows.
type InputError struct{ error }

// Input is a file or a stream with the rows of a table. One query at a time may read it.
type Input struct {
	name string
	warn func(string)
	// One of content, pipe and filled is set. content is for a file, and returns its bytes from the
	// beginning, and their count. pipe is for a stream. filled yields the rows with which a job would
	// fill the topic of a source that has the key fill, such as constant rows (package fill).
	content func() (io.ReadCloser, int64, error)
	pipe    *pipe
	filled  iter.Seq2[rowfile.Row, error]
	// notation tells how a CSV file writes its numbers, according to the last call of columns.
	// warned is true once its warnings were given.
	notation notation
	warned   bool
}

// ReadFile returns the input for a JSON or CSV file, which each query reads as it goes. If stream
// is not nil, it is read instead of the file, and path is only a name for messages. A stream that
// has ReadAt and Size can be read any number of times, like a regular file.
func ReadFile(path string, stream io.Reader, warn func(string)) (*Input, error) {
	in := &Input{name: path, warn: warn}
	if sized, ok := stream.(interface {
		io.ReaderAt
		Size() int64
	}); ok {
		in.content = func() (io.ReadCloser, int64, error) {
			return io.NopCloser(io.NewSectionReader(sized, 0, sized.Size())), sized.Size(), nil
		}
		return in, nil
	}
	if stream != nil {
		in.pipe = newPipe(path, func() (io.ReadCloser, error) { return io.NopCloser(stream), nil })
		return in, nil
	}
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, fmt.Errorf("the input file cannot be read: %w", err)
	case info.IsDir():
		return nil, fmt.Errorf("%s is a directory, expected a JSON or CSV file", path)
	case info.Mode().IsRegular():
		in.content = func() (io.ReadCloser, int64, error) {
			f, err := os.Open(path)
			return f, info.Size(), err
		}
	default:
		in.pipe = newPipe(path, func() (io.ReadCloser, error) { return os.Open(path) })
	}
	return in, nil
}

// Close tells the goroutine that reads a stream to stop. It may read up to one more chunk first.
func (in *Input) Close() {
	if in.pipe != nil {
		close(in.pipe.closed)
	}
}

// pass is one reading of an Input.
type pass interface {
	// chunk returns further rows. They may come together with an error, which is io.EOF at the end.
	// A stream has no rows while its writer is quiet.
	chunk() ([]rowfile.Row, error)
	// header returns the columns of a CSV file once reading has begun, and nil for JSON. It may be
	// called after io.EOF.
	header() []string
	// share returns the part that has been read, or unknownShare.
	share() float64
	close()
}

// start begins a pass. declared has the columns that a CSV file must have.
func (in *Input) start(declared []rowfile.Column) (pass, error) {
	if in.pipe != nil {
		return in.pipe.start(declared), nil
	}
	if in.filled != nil {
		return newFilledPass(in.filled), nil
	}
	file, size, err := in.content()
	if err != nil {
		return nil, InputError{fmt.Errorf("the input file cannot be read: %w", err)}
	}
	p := &filePass{file: file, size: size, counter: io.LimitedReader{R: file, N: math.MaxInt64}}
	p.rows = rowfile.NewReader(in.name, &p.counter, declared)
	return p, nil
}

// filePass reads a file from its beginning. counter limits nothing: its N falls from MaxInt64 with
// each byte, which gives the progress.
type filePass struct {
	file    io.Closer
	size    int64
	counter io.LimitedReader
	rows    *rowfile.Reader
}

func (p *filePass) chunk() ([]rowfile.Row, error) { return readChunk(p.rows.Next) }

func readChunk(next func() (rowfile.Row, error)) ([]rowfile.Row, error) {
	chunk := make([]rowfile.Row, 0, chunkRows)
	for size := 0; size < chunkBytes && len(chunk) < chunkRows; {
		r, err := next()
		if err != nil {
			return chunk, err
		}
		chunk, size = append(chunk, r), size+len(r.Value)
	}
	return chunk, nil
}

func (p *filePass) header() []string { return p.rows.Header() }
func (p *filePass) share() float64   { return float64(math.MaxInt64-p.counter.N+1) / float64(p.size+1) }
func (p *filePass) close()           { _ = p.file.Close() } // nothing was written

// inferredNotation returns the notation for a table with inferred columns, and gives its warnings once.
func (in *Input) inferredNotation() notation {
	if !in.warned {
		for _, text := range in.notation.warnings {
			in.warn(in.name + ": " + text)
		}
	}
	in.warned = true
	return in.notation
}

// noteTitle adds a warning if the reader has skipped lines above the header of a CSV file, because
// it took them for a title.
func (in *Input) noteTitle(p pass) {
	if file, ok := p.(*filePass); ok && file.rows.TitleLines() > 0 {
		text := fmt.Sprintf("line %d is read as the header, and the lines above it are skipped; "+
			"for another header, declare the columns", file.rows.TitleLines()+1)
		in.notation.warnings = append(in.notation.warnings, text)
	}
}

// samplePatience is how long a query that prints changes samples a stream after its first row.
const samplePatience = 100 * time.Millisecond

// columns infers the columns from the first rows, and sets in.notation. With patient, it waits for
// a whole sample. Otherwise a stream that has gone quiet is sampled only for samplePatience, so
// that the query can show its first rows.
func (in *Input) columns(ctx context.Context, patient bool) ([]syntax.ColumnDef, error) {
	p, err := in.start(nil)
	if err != nil {
		return nil, err
	}
	defer p.close()
	var s sample
	defer func() {
		in.notation = s.notation
		in.noteTitle(p)
	}()
	for first := time.Now(); ctx.Err() == nil; {
		chunk, err := p.chunk()
		if s.rows == 0 {
			first = time.Now()
		}
		for _, r := range chunk {
			s.add(r.Value, r.Untyped)
			// The sample ends at a row and not at the end of a chunk. The chunks of a stream vary from
			// run to run, and the inferred columns must not vary with them.
			if s.full() {
				return s.result(), nil
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			// A CSV file without rows still has the columns of its header.
			for _, name := range p.header() {
				s.note([]byte(name), []byte("null"))
			}
			return s.result(), nil
		case err != nil:
			return nil, InputError{err}
		case len(chunk) == 0 && !patient && s.rows > 0 && time.Since(first) > samplePatience:
			return s.result(), nil
		case len(chunk) == 0:
			pause(ctx, in.pipe.arrived)
		}
	}
	return s.result(), ctx.Err()
}
