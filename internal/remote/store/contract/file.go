package contract

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/internal/base/reuse"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

// File is a file of a store, opened for random access.
type File = interface {
	io.ReaderAt
	io.Closer
}

// Verify copies a file from the reader to the writer, and checks its size and digest against blob.
func Verify(ctx context.Context, blob record.Blob, from io.Reader, to io.Writer) error {
	sum := digest.New()
	size, err := Copy(ctx, io.MultiWriter(to, sum), from)
	if err != nil {
		return err
	}
	if size != blob.Size {
		return &CorruptError{blob.Name, fmt.Errorf("it has %d bytes, %d were written", size, blob.Size)}
	}
	if got := digest.Hex(sum); got != blob.Digest {
		return &CorruptError{blob.Name, fmt.Errorf("its digest is %s, %s was written", got, blob.Digest)}
	}
	return nil
}

// Download copies the reader's content into a new file at path. It removes the file again if that
// fails, or if the size or the digest differs from that in blob.
func Download(ctx context.Context, blob record.Blob, from io.Reader, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	if err := errors.Join(Verify(ctx, blob, from, f), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// Copy is like io.Copy, but checks ctx between chunks.
func Copy(ctx context.Context, to io.Writer, from io.Reader) (total int64, err error) {
	piece := reuse.Take(64 << 10)
	defer reuse.GiveBack(piece)
	for {
		if err := ctx.Err(); err != nil {
			return total, err
		}
		n, readErr := from.Read(piece)
		if n > 0 {
			written, err := to.Write(piece[:n])
			total += int64(written)
			if err != nil {
				return total, err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return total, nil
		}
		if readErr != nil {
			return total, readErr
		}
	}
}
