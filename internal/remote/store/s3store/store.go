// Package s3store is the checkpoint store in an S3 bucket. The type Bucket uses the same
// client to write the files of a sink.
package s3store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// S3Options say how a bucket is reached. Package config describes each as checkpoint.s3.
type S3Options struct {
	// Bucket and Prefix say where the store is; Prefix has no leading or trailing slash, and may be
	// empty.
	Bucket, Prefix string
	// Endpoint is the URL of the server, and defaults to Amazon S3. Region is the bucket's region. If
	// it is empty, the client asks the server.
	Endpoint, Region string
	Addressing       Addressing
	Credentials      S3Credentials
	Encryption       Encryption
	// KMSKey is the key for EncryptKMS. If it is empty, the bucket's default key is used.
	KMSKey string
	// CA is a PEM file with the certificate authorities to trust. If it is empty, those of the system
	// are used.
	CA string
	// Silence is the idle timeout of a request: how long it may transfer no byte in either
	// direction.
	Silence time.Duration
	// UploadRate limits the bytes per second of all uploads together. 0 means no limit.
	UploadRate int64
	// Network is nil except in Weir's own tests.
	Network tcp.Network
}

// URL returns the location of a store as s3://BUCKET/PREFIX.
func (o *S3Options) URL() string { return strings.TrimSuffix("s3://"+o.Bucket+"/"+o.Prefix, "/") }

// Addressing says whether a request names the bucket in the URL's host or in its path.
type Addressing string

// The ways to name a bucket.
const (
	// AddressAuto is by host for Amazon and by path for all others.
	AddressAuto Addressing = "auto"
	AddressPath Addressing = "path"
	AddressHost Addressing = "host"
)

// Encryption says how the server encrypts what it stores.
type Encryption string

// The kinds of encryption by the server. With EncryptNone the bucket's default holds.
const (
	EncryptNone Encryption = "none"
	EncryptAES  Encryption = "AES256"
	EncryptKMS  Encryption = "aws:kms"
)

// S3 is a Store in a bucket of an S3 server. An object appears atomically, and is only created if
// no object has its name yet (If-None-Match).
type S3 struct {
	core    *minio.Core
	options S3Options
	// prefix goes before each name: it is empty or ends with a slash.
	prefix     string
	encryption encrypt.ServerSide
	wire       *wire
	// unconditional says that the server does not know If-None-Match; see createUnguarded.
	unconditional atomic.Bool
	// checksums is true once the server has demanded Content-MD5, and onePart once it has shown that
	// it has no multipart uploads; see put.
	checksums, onePart atomic.Bool
	// directories is true for a directory bucket; see list.go.
	directories atomic.Bool
	// hidesUploads is true if Prepare has found that the server cannot list multipart uploads.
	hidesUploads atomic.Bool
	// reached is true once a response has shown that the bucket exists.
	reached atomic.Bool
	// versioned is true once a write has returned a version ID.
	versioned atomic.Bool
	// role contains a func. Embedding it by value would make the public type S3 incomparable.
	*role
}

// role holds the differences between a checkpoint store and a Bucket.
type role struct {
	validName func(string) bool
	// locationKey is the configuration key that names the bucket.
	locationKey string
	settings    *Settings
	// marker is the object with which probe tests the server, and markerText is its content.
	marker, markerText string
}

// Settings has the names under which advice mentions the origins of S3Options.
type Settings struct {
	Endpoint, Region, Encryption, KMSKey, AccessKey, SecretKey string
	// OtherLogin follows the name of a key, and Login names the settings of a whole login.
	OtherLogin, Login string
}

// JobSettings are the keys of the section checkpoint.s3.
var JobSettings = &Settings{
	Endpoint: "checkpoint.s3.endpoint", Region: "checkpoint.s3.region", Encryption: "checkpoint.s3.encryption",
	KMSKey: "checkpoint.s3.kms_key", AccessKey: "checkpoint.s3.access_key", SecretKey: "checkpoint.s3.secret_key",
	OtherLogin: ", or credentials_file and profile", Login: "checkpoint.s3.access_key and secret_key, or credentials_file",
}

// NewS3 returns the store in a bucket, without checking that the bucket exists.
func NewS3(o S3Options) (*S3, error) { return newS3(o, o.Credentials.provider()) }

func newS3(o S3Options, keys credentials.Provider) (*S3, error) {
	s := &S3{options: o, prefix: o.Prefix}
	s.role = &role{
		validName: contract.ValidName, locationKey: "checkpoint.store", settings: JobSettings,
		marker: markerName, markerText: markerText,
	}
	if s.prefix != "" {
		s.prefix += "/"
	}
	s.directories.Store(isDirectoryBucket(o.Bucket))
	switch o.Encryption {
	case EncryptAES:
		s.encryption = encrypt.NewSSE()
	case EncryptKMS:
		var err error
		if s.encryption, err = encrypt.NewSSEKMS(o.KMSKey, nil); err != nil {
			return nil, err
		}
	}
	var err error
	if s.wire, err = newWire(o); err != nil {
		return nil, err
	}
	s.core, err = connect(o, keys, s.wire)
	return s, err
}

// Close closes idle connections. The store can be used further.
func (s *S3) Close() { s.wire.next.CloseIdleConnections() }

// Versioned reports whether a write has shown that the bucket keeps versions.
func (s *S3) Versioned() bool { return s.versioned.Load() }

func (s *S3) key(name string) string { return s.prefix + name }

// Create implements checkpoint.Store.
func (s *S3) Create(ctx context.Context, name string, content []byte) (record.Blob, error) {
	return s.create(ctx, name, bytes.NewReader(content), int64(len(content)))
}

// CreateFrom implements checkpoint.Store.
func (s *S3) CreateFrom(ctx context.Context, name, path string) (record.Blob, error) {
	f, err := os.Open(path)
	if err != nil {
		return record.Blob{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return record.Blob{}, err
	}
	return s.create(ctx, name, f, info.Size())
}

// Open implements checkpoint.Store. Cancelling ctx also ends later reads from the result.
func (s *S3) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if !s.validName(name) {
		return nil, fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	d := &download{store: s, ctx: ctx, name: name}
	if err := d.open(); err != nil {
		return nil, err
	}
	return d, nil
}

// Fetch implements checkpoint.Store. It downloads a corrupt file once more, in case it was damaged
// in transit.
func (s *S3) Fetch(ctx context.Context, blob record.Blob, path string) error {
	err := s.fetch(ctx, blob, path)
	if corrupt := (*contract.CorruptError)(nil); errors.As(err, &corrupt) {
		err = s.fetch(ctx, blob, path)
	}
	return err
}

func (s *S3) fetch(ctx context.Context, blob record.Blob, path string) error {
	from, err := s.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer from.Close()
	return contract.Download(ctx, blob, from, path)
}

// Remove implements checkpoint.Store.
func (s *S3) Remove(ctx context.Context, name string) error {
	if !s.validName(name) {
		return fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	err := s.repeat(ctx, opRemove, name, func() error {
		return s.core.RemoveObject(ctx, s.options.Bucket, s.key(name), minio.RemoveObjectOptions{})
	})
	if errors.Is(err, contract.ErrNotFound) {
		return nil
	}
	return err
}

// Sweep implements checkpoint.Store. It aborts incomplete multipart uploads, whose parts take space
// and do not appear in listings.
func (s *S3) Sweep(ctx context.Context, folder string, before time.Time) error {
	if s.hidesUploads.Load() {
		return nil
	}
	// key and id mark the place in the listing at which the next page begins.
	var key, id string
	for {
		var page minio.ListMultipartUploadsResult
		err := s.repeat(ctx, opUploads, "", func() (err error) {
			page, err = s.core.ListMultipartUploads(ctx, s.options.Bucket, s.key(folder)+"/", key, id, "", 0)
			return err
		})
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			if !u.Initiated.Before(before) {
				continue
			}
			if err := s.abort(ctx, strings.TrimPrefix(u.Key, s.prefix), u.UploadID); err != nil {
				return err
			}
		}
		// A server that returns the same markers again would make this loop endless.
		if !page.IsTruncated || page.NextKeyMarker == key && page.NextUploadIDMarker == id {
			return nil
		}
		key, id = page.NextKeyMarker, page.NextUploadIDMarker
	}
}

// abort aborts a multipart upload. An upload that is already aborted or complete is not an error.
func (s *S3) abort(ctx context.Context, name, id string) error {
	err := s.repeat(ctx, "abort an upload of", name, func() error {
		return s.core.AbortMultipartUpload(ctx, s.options.Bucket, s.key(name), id)
	})
	if errors.Is(err, contract.ErrNotFound) {
		return nil
	}
	return err
}
