package s3store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/weirstream/weir/internal/remote/store/contract"
)

// Bucket holds objects that other programs read. Unlike a checkpoint store, it takes any relative
// path as a name, and it requires conditional writes. Any goroutine may use it.
type Bucket struct{ s *S3 }

// OpenBucket returns the bucket of o. It tests the server by creating a small object, whose name is
// the parameter marker. locationKey is the configuration key that errors name for a wrong bucket.
func OpenBucket(ctx context.Context, o S3Options, locationKey, marker string) (*Bucket, error) {
	s, err := NewS3(o)
	if err != nil {
		return nil, err
	}
	s.role = &role{
		validName: fs.ValidPath, locationKey: locationKey, settings: JobSettings,
		marker: marker, markerText: "Weir writes files here.\n",
	}
	if err := s.probeForFiles(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return &Bucket{s}, nil
}

// probeForFiles tests write access, and each feature that a Bucket needs.
func (s *S3) probeForFiles(ctx context.Context) error {
	if err := s.probe(ctx); err != nil {
		return err
	}
	if s.unconditional.Load() {
		return fmt.Errorf("the server of %s %w, so records could be written twice; "+
			"use a server that does, or a gs:// path for Google Cloud Storage", s.options.URL(), errUnconditional)
	}
	if err := s.requireListing(ctx); err != nil {
		return err
	}
	return s.requireCopying(ctx)
}

// ConnectBucket returns the bucket of o without a request, for a writer that never uses a name
// twice. It takes any key as a name, also one such as a//b. session is the token of temporary keys,
// or empty.
func ConnectBucket(o S3Options, session, locationKey string, settings *Settings) (*Bucket, error) {
	keys := o.Credentials.provider()
	if session != "" {
		keys = &credentials.Static{Value: credentials.Value{
			AccessKeyID: o.Credentials.AccessKey, SecretAccessKey: o.Credentials.SecretKey, SessionToken: session,
			SignerType: credentials.SignatureV4,
		}}
	}
	s, err := newS3(o, keys)
	if err != nil {
		return nil, err
	}
	s.role = &role{validName: func(string) bool { return true }, locationKey: locationKey, settings: settings}
	return &Bucket{s}, nil
}

// ReaderAt reads parts of an object of known size, until ctx ends.
func (b *Bucket) ReaderAt(ctx context.Context, name string, size int64) io.ReaderAt {
	return &parts{store: b.s, ctx: ctx, name: name, size: size}
}

// Close closes idle connections.
func (b *Bucket) Close() { b.s.Close() }

// Create makes an object. It returns fs.ErrExist if the name has other content.
func (b *Bucket) Create(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	_, err := b.s.create(ctx, name, content, size)
	if errors.Is(err, contract.ErrExists) {
		return fmt.Errorf("%s: %w", name, fs.ErrExist)
	}
	return err
}

// Open reads an object. It returns fs.ErrNotExist if there is none.
func (b *Bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := b.s.Open(ctx, name)
	if errors.Is(err, contract.ErrNotFound) {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return r, err
}

// List returns the first names in dir, at most limit, sorted and without dir.
func (b *Bucket) List(ctx context.Context, dir string, limit int) (names []string, err error) {
	names, err = b.s.listFirst(ctx, dir, limit)
	for i, key := range names {
		names[i] = strings.TrimPrefix(key, b.s.key(dir)+"/")
	}
	return names, err
}

// ListAll returns any names in the bucket, at most limit.
func (b *Bucket) ListAll(ctx context.Context, limit int) ([]string, error) {
	names, err := b.s.list(ctx, ".", listing{prefix: b.s.prefix, limit: limit})
	for i, key := range names {
		names[i] = strings.TrimPrefix(key, b.s.prefix)
	}
	return names, err
}

// ListPrefixed returns any names in dir that begin with prefix, at most limit, without dir. dir is
// empty for the root.
func (b *Bucket) ListPrefixed(ctx context.Context, dir, prefix string, limit int) (names []string, err error) {
	start := b.s.key(dir)
	if dir != "" {
		start += "/"
	}
	wanted := listing{prefix: start + prefix, limit: limit}
	if b.s.directories.Load() {
		wanted.prefix = start
	}
	keys, err := b.s.list(ctx, dir, wanted)
	for _, key := range keys {
		if name := strings.TrimPrefix(key, start); strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	return names, err
}

// Move copies an object of up to 5 GiB on the server, and removes the original once the server has
// confirmed the copy. It does nothing if there is no original.
func (b *Bucket) Move(ctx context.Context, from, to string) error {
	s := b.s
	err := s.repeat(ctx, opCopy, from, func() error { return s.copyOnce(ctx, s.key(from), s.key(to)) })
	switch {
	case errors.Is(err, contract.ErrNotFound):
		return nil
	case err != nil:
		return err
	}
	return s.Remove(ctx, from)
}

func (s *S3) copyOnce(ctx context.Context, fromKey, toKey string) error {
	_, err := s.core.Client.CopyObject(ctx,
		minio.CopyDestOptions{Bucket: s.options.Bucket, Object: toKey, Encryption: s.encryption},
		minio.CopySrcOptions{Bucket: s.options.Bucket, Object: fromKey})
	return err
}

// Remove removes an object, if it exists.
func (b *Bucket) Remove(ctx context.Context, name string) error { return b.s.Remove(ctx, name) }
