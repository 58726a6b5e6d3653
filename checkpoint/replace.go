package checkpoint

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"

	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// A store can lose a file that checkpoints still refer to. This file finds such files, and stores
// them again from a copy that the caller has.

// Missing returns those of blobs that the store no longer has. The blobs must be results of
// Catalog.Upload or Catalog.Put. It checks no content.
func (c *Catalog) Missing(ctx context.Context, blobs []record.Blob) ([]record.Blob, error) {
	if len(blobs) == 0 {
		return nil, nil
	}
	names := make([]string, len(blobs))
	for i, b := range blobs {
		names[i] = b.Name
	}
	names, err := backendOf(c.store).missing(ctx, c.shared(), names)
	if err != nil {
		return nil, err
	}

	lost := map[string]bool{}
	mark(lost, names)
	return slices.DeleteFunc(slices.Clone(blobs), func(b record.Blob) bool { return !lost[b.Name] }), nil
}

// Replace stores a missing file again, which repairs all checkpoints that refer to it. It fails with
// a CorruptError if content is not that of blob.
func (c *Catalog) Replace(ctx context.Context, blob record.Blob, content []byte) error {
	if err := contract.Verify(ctx, blob, bytes.NewReader(content), io.Discard); err != nil {
		return err
	}
	_, err := c.store.Create(ctx, blob.Name, content)
	return err
}

// ReplaceFrom stores a missing file again, from the local file at path, which must never change
// again, because the store may hard-link it. This repairs all checkpoints that refer to the missing
// file.
func (c *Catalog) ReplaceFrom(ctx context.Context, blob record.Blob, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()

	if err := contract.Verify(ctx, blob, f, io.Discard); err != nil {
		return err
	}
	_, err = c.store.CreateFrom(ctx, blob.Name, path)
	return err
}
