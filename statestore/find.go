package statestore

import (
	"context"
	"io"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/lookup"
)

// Files reads the files of a checkpoint in place, without downloading them. Only the checksums
// inside the files verify the data.
type Files interface {
	// Open reads a file from its beginning.
	Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error)
	// OpenAt opens a file for random access. ctx also applies to the reads.
	OpenAt(ctx context.Context, blob record.Blob) (File, error)
}

// File is a file that is read in parts.
type File = interface {
	io.ReaderAt
	io.Closer
}

// Find looks up one key in a table of a stored operator, without restoring anything. It uses only
// Groups, Operator and Log of o. Package lookup reads many keys faster.
func Find(
	ctx context.Context, o Options, handles []record.StateHandle, files Files, table string,
	group record.KeyGroup, key []byte,
) (
	value []byte, found bool, err error) {
	cache := lookup.NewCache(ctx, files, findCacheBytes, o.withDefaults().Log)
	defer cache.Close()
	state, err := cache.Open(lookup.Operator{Name: o.Operator, Groups: o.Groups}, handles)
	if err != nil {
		return nil, false, err
	}
	defer state.Close()
	return state.Get(ctx, table, group, key)
}

// findCacheBytes is the memory of one call of Find.
const findCacheBytes = 16 << 20
