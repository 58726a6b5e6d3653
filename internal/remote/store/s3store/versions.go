package s3store

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/weirstream/weir/internal/remote/store/contract"
)

// refusalLasts is the time for which Purge deletes no version after the server has refused one.
const refusalLasts = 10 * time.Minute

// versions is what a store has learned about the versioning of its bucket.
type versions struct {
	// enabled is true once a write has returned a version ID.
	enabled atomic.Bool
	refused atomic.Pointer[versionRefusal]
}

type versionRefusal struct {
	at    time.Time
	cause error
}

func (v *versions) note(id string) {
	if id != "" && id != "null" {
		v.enabled.Store(true)
	}
}

// VersionRefusal returns the error with which the server has lately refused to delete a version, or
// nil.
func VersionRefusal(s *S3) error {
	if r := s.versions.refused.Load(); r != nil && time.Since(r.at) < refusalLasts {
		return r.cause
	}
	return nil
}

// Purge is Remove, but deletes the object's version in a versioned bucket. Remove leaves a delete
// marker there, which every later listing has to pass. Purge falls back to Remove if the server
// refuses.
func Purge(ctx context.Context, s *S3, name string) error {
	if !s.versions.enabled.Load() || VersionRefusal(s) != nil || !s.validName(name) {
		return s.Remove(ctx, name)
	}

	gone, cause := s.removeVersion(ctx, name)
	if gone {
		return nil
	}
	if err := s.Remove(ctx, name); err != nil {
		return err
	}
	if errors.As(cause, new(*S3Error)) && !passing(cause) {
		s.versions.refused.Store(&versionRefusal{time.Now(), cause})
	}
	return nil
}

// removeVersion deletes the current version of an object, and reports whether the name is free
// then. An object that was written twice has an earlier version, which takes its place.
func (s *S3) removeVersion(ctx context.Context, name string) (gone bool, _ error) {
	info, err := s.stat(ctx, name)
	if err != nil {
		return errors.Is(err, contract.ErrNotFound), err
	}
	err = s.repeat(ctx, "remove the version of", name, func() error {
		return s.core.RemoveObject(ctx, s.options.Bucket, s.key(name), minio.RemoveObjectOptions{VersionID: info.VersionID})
	})
	if err != nil {
		return false, err
	}

	_, err = s.stat(ctx, name)
	return errors.Is(err, contract.ErrNotFound), err
}
