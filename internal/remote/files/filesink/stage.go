package filesink

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
)

// The first step of a roll encodes the spooled records of each directory as JSON Lines, CSV or
// Parquet. The file is stored under a name that readers ignore, until its commit exists.

// encoder writes the values of a spool in the format of a file.
type encoder interface {
	Add(value []byte) error
	Close() error
}

// lineEncoder writes JSON Lines.
type lineEncoder struct{ to *bufio.Writer }

// Add implements encoder. It removes the line breaks from object, so that it takes one line. That
// is safe, because valid JSON has line breaks only as whitespace between tokens.
func (e lineEncoder) Add(object []byte) error {
	rest := object
	for i := bytes.IndexAny(rest, "\r\n"); i >= 0; i = bytes.IndexAny(rest, "\r\n") {
		_, _ = e.to.Write(rest[:i]) // bufio keeps the error, and WriteByte below returns it
		rest = rest[i+1:]
	}
	_, _ = e.to.Write(rest)
	return e.to.WriteByte('\n')
}

// Close implements encoder.
func (e lineEncoder) Close() error { return e.to.Flush() }

// rowEncoder writes the rows of a CSV file.
type rowEncoder struct{ to *bufio.Writer }

// Add implements encoder.
func (e rowEncoder) Add(row []byte) error {
	_, _ = e.to.Write(row) // bufio keeps the error, and WriteByte below returns it
	return e.to.WriteByte('\n')
}

// Close implements encoder.
func (e rowEncoder) Close() error { return e.to.Flush() }

// encoderFor returns the encoder and the extension of a file. Rejected records are always JSON
// Lines. Otherwise a file without columns is JSON Lines, and one with columns but without a Parquet
// schema is CSV.
func (s *Sink) encoderFor(file fileKey, to io.Writer) (encoder, string) {
	switch {
	case file.name == rejectsDir:
		return lineEncoder{bufio.NewWriter(to)}, "rejected"
	case file.columns == nil:
		return lineEncoder{bufio.NewWriter(to)}, s.Target.Format
	case file.columns.schema == nil:
		return rowEncoder{bufio.NewWriter(to)}, s.Target.Format
	}
	return file.columns.schema.NewWriter(to), s.Target.Format
}

// stage encodes the values of one directory, and stores the file for the pending commit. It waits
// while maxStaging files are being staged. The result has the name under which the file will be
// published.
func (w *writer) stage(ctx context.Context, d *spooledDir) (staged stagedFile, err error) {
	select {
	case w.sink.staging <- struct{}{}:
		defer func() { <-w.sink.staging }()
	case <-ctx.Done():
		return staged, ctx.Err()
	}
	f, err := w.sink.tempFile()
	if err != nil {
		return staged, err
	}
	defer f.Close()
	e, extension := w.sink.encoderFor(d.fileKey, f)
	if err := w.spool.each(ctx, d, e.Add); err != nil {
		return staged, err
	}
	if err := e.Close(); err != nil {
		return staged, err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return staged, err
	}
	staged.Token = strings.ToLower(rand.Text()[:16])
	staged.Path = fmt.Sprintf("%spart-%d-%012d-%s.%s", d.name, w.next.Partition, d.firstOffset, staged.Token, extension)
	return staged, w.log.store.Create(ctx, w.log.stagedName(w.pending.Number, staged.Token), f, size)
}
