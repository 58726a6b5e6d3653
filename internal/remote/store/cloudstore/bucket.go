package cloudstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

// Bucket holds objects that other programs read. Unlike a Store, it takes any relative path as a
// name. Any goroutine may use it.
type Bucket struct{ *objects }

// OpenBucket returns the bucket at a location. It tests the service by creating a small object,
// whose name is the parameter marker.
func OpenBucket(ctx context.Context, l cloud.Location, marker string) (*Bucket, error) {
	o, err := connect(l)
	if err != nil {
		return nil, err
	}
	if err := o.probe(ctx, marker, "Weir writes files here.\n"); err != nil {
		o.Close()
		return nil, err
	}
	return &Bucket{o}, nil
}

// ConnectBucket returns the bucket at a location without a request. loginHint, unless it is empty, is
// the advice for a failed login.
func ConnectBucket(l cloud.Location, loginHint string) (*Bucket, error) {
	o, err := connect(l)
	if err != nil {
		return nil, err
	}
	o.client.LoginHint = cmp.Or(loginHint, o.client.LoginHint)
	return &Bucket{o}, nil
}

// ReaderAt reads parts of an object of known size, until ctx ends.
func (b *Bucket) ReaderAt(ctx context.Context, name string, size int64) io.ReaderAt {
	return &parts{service: b.service, ctx: ctx, key: b.key(name), size: size}
}

// Create makes an object. It returns fs.ErrExist if the name has other content.
func (b *Bucket) Create(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	_, err := b.create(ctx, name, content, size)
	if errors.Is(err, contract.ErrExists) {
		return fmt.Errorf("%s: %w", name, fs.ErrExist)
	}
	return err
}

// Open reads an object. It returns fs.ErrNotExist if there is none.
func (b *Bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := b.open(ctx, name)
	if errors.Is(err, contract.ErrNotFound) {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return r, err
}

// List returns the first names in dir, at most limit, sorted and without dir.
func (b *Bucket) List(ctx context.Context, dir string, limit int) ([]string, error) {
	return b.ListPrefixed(ctx, dir, "", limit)
}

// ListAll returns any names in the bucket, at most limit.
func (b *Bucket) ListAll(ctx context.Context, limit int) ([]string, error) {
	names, _, err := b.list(ctx, "", limit)
	return names[:min(limit, len(names))], err
}

// ListPrefixed is List for the names that begin with prefix. dir is empty for the root.
func (b *Bucket) ListPrefixed(ctx context.Context, dir, prefix string, limit int) ([]string, error) {
	if dir != "" {
		dir += "/"
	}
	names, _, err := b.list(ctx, dir+prefix, limit)
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, dir)
	}
	slices.Sort(names)
	return names[:min(limit, len(names))], err
}

// Move copies an object, and removes the original once the service has confirmed the copy. It does
// nothing if there is no original.
func (b *Bucket) Move(ctx context.Context, from, to string) error {
	err := b.service.Copy(ctx, b.key(from), b.key(to))
	switch {
	case errors.Is(err, contract.ErrNotFound):
		return nil
	case err != nil:
		return err
	}
	return b.Remove(ctx, from)
}

// Remove removes an object, if it exists.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	if err := b.service.Delete(ctx, b.key(name)); !errors.Is(err, contract.ErrNotFound) {
		return err
	}
	return nil
}
