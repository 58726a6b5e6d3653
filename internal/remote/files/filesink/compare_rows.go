package filesink

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"path"

	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// This file turns the rows of files and the records of the topic into the texts that compare.go compares.
// A text is the directory of a row, followed by its line or by its columns in Parquet.

// maxLineBytes limits a line of JSON or CSV.
const maxLineBytes = 64 << 20

// addFile passes the rows of the file called name, which readers see as published, to add.
func (c *comparison) addFile(ctx context.Context, name, published string, add func(text []byte) error) error {
	f, err := c.sink.store.Open(ctx, name)
	if err != nil {
		return err
	}
	defer f.Close()

	dir, _ := path.Split(published)
	if c.sink.Target.Format != files.Parquet {
		err = eachLine(f, func(line []byte) error { return add(c.textOf(dir, line)) })
	} else {
		err = c.eachParquetRow(f, func(row []byte) error { return add(c.textOf(dir, row)) })
	}
	if err != nil {
		return fmt.Errorf("reading the file %s: %w", path.Base(published), redact.Wrap(err))
	}
	return nil
}

func (c *comparison) textOf(dir string, row []byte) []byte {
	c.text = append(c.text[:0], dir...)
	if dir != "" {
		c.text = append(c.text, ' ')
	}
	c.text = append(c.text, row...)
	return c.text
}

// eachLine visits the lines of a text without their line feeds.
func eachLine(text io.Reader, visit func(line []byte) error) error {
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxLineBytes)
	lines.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		if line, _, isWhole := bytes.Cut(data, []byte("\n")); isWhole || atEnd && len(data) > 0 {
			return min(len(line)+1, len(data)), line, nil
		}
		return 0, nil, nil
	})
	for lines.Scan() {
		if err := visit(lines.Bytes()); err != nil {
			return err
		}
	}
	return lines.Err()
}

// eachParquetRow reads a local copy of the file, because Parquet is not read from front to back.
func (c *comparison) eachParquetRow(content io.Reader, visit func(row []byte) error) error {
	local, err := c.sink.tempFile()
	if err != nil {
		return err
	}
	defer local.Close()
	size, err := io.Copy(local, content)
	if err != nil {
		return err
	}
	return parquetfile.EachText(local, size, visit)
}

// expect adds the rows that a writer makes of the records between two offsets. A record that it refuses
// has none. A value of CSV can have line breaks, so a row may give several texts.
func (c *comparison) expect(ctx context.Context, partition int32, from, to int64) error {
	w := &writer{sink: c.sink, next: record.Position{Partition: partition}}
	var text []byte
	return c.EachRecord(ctx, partition, from, to, func(r *record.Record) error {
		o, row := w.firstFit(r)
		switch {
		case o == nil:
			return nil
		case o.shredder != nil:
			text = o.schema.AppendText(text[:0], o.shredder)
			return c.Expect(true, c.textOf(string(row.dir), text), r.Value)
		case o.target.Format == files.JSONL && bytes.ContainsAny(row.value, "\r\n"):
			row.value = bytes.ReplaceAll(bytes.ReplaceAll(row.value, []byte("\r"), nil), []byte("\n"), nil)
		}

		for line := range bytes.SplitSeq(row.value, []byte("\n")) {
			text := c.textOf(string(row.dir), line)
			if err := c.Expect(true, text, text); err != nil {
				return err
			}
		}
		return nil
	})
}

// firstFit returns what place would add to the spool for r. The router is nil if none fits.
func (w *writer) firstFit(r *record.Record) (*router, routed) {
	routers := w.routersAt(r.Offset)
	for i := range routers {
		if row, err := routers[i].route(r); err == nil {
			return &routers[i], row
		}
	}
	return nil, routed{}
}
