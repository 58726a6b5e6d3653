package s3store

import (
	"context"
	"crypto/md5" //nolint:gosec // S3 defines Content-MD5
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

const (
	// partSize is the size in bytes above which a file uses a multipart upload, and the usual size
	// of a part. The minimum of S3 is 5 MiB.
	partSize = 16 << 20
	// maxParts is the limit of S3 on the parts of one object.
	maxParts = 10000
	// partsAtOnce bounds the parallel uploads of one file.
	partsAtOnce = 4
	// uploadTries bounds the multipart uploads of one file that end in a conflict.
	uploadTries = 3
	// digestKey is the name under which an object's metadata has the digest of its content.
	digestKey = "Blake3"
	// abortTime limits the abort of a failed multipart upload.
	abortTime = 5 * time.Second
)

var (
	// errTaken means that an object was not made since its name is taken.
	errTaken = errors.New("the name is taken")
	// errConflict means that a multipart upload can no longer be completed and must be restarted.
	errConflict = errors.New("the multipart upload conflicted with a concurrent request")
	// errAbsent means that an object is currently not visible, which may be transient.
	errAbsent = errors.New("the object is not there at the moment")
)

// upload is a file that is being written to the store.
type upload struct {
	name string
	from io.ReaderAt
	blob record.Blob
	// parts has one element for a file that goes in one request.
	parts []part
	form  form
}

// form is how a server wants its uploads. The zero value suits most, and costs the least.
type form struct {
	// checksums adds Content-MD5, which a bucket with Object Lock demands.
	checksums bool
	// onePart sends a file of any size in one request.
	onePart bool
}

// part is the range of a file that goes into one request. The field at is its offset.
type part struct {
	at, size int64
	// sha256 is the payload hash of the part's request.
	sha256 string
	// md5 is the value of Content-MD5, or "".
	md5 string
}

// newUpload reads the content once, to compute its digest and the SHA-256 of each part. That hash
// is sent with the part, so the server rejects a part that was damaged in transit.
func newUpload(ctx context.Context, name string, from io.ReaderAt, size int64, f form) (*upload, error) {
	u := &upload{name: name, from: from, form: f}
	step := max(partSize, (size+maxParts-1)/maxParts)
	if f.onePart {
		step = max(step, size)
	}
	whole := digest.New()
	// An empty file has one empty part.
	for at := int64(0); at == 0 || at < size; at += step {
		p := part{at: at, size: min(step, size-at)}
		sum, checksum := sha256.New(), md5.New() //nolint:gosec // S3 defines Content-MD5
		hashes := io.MultiWriter(whole, sum)
		if f.checksums {
			hashes = io.MultiWriter(hashes, checksum)
		}
		n, err := contract.Copy(ctx, hashes, io.NewSectionReader(from, p.at, p.size))
		if err != nil {
			return nil, err
		}
		if n != p.size {
			return nil, fmt.Errorf("%s became shorter while it was read", name)
		}
		p.sha256 = hex.EncodeToString(sum.Sum(nil))
		if f.checksums {
			p.md5 = base64.StdEncoding.EncodeToString(checksum.Sum(nil))
		}
		u.parts = append(u.parts, p)
	}
	u.blob = record.Blob{Name: name, Size: size, Digest: digest.Hex(whole)}
	return u, nil
}

func (u *upload) content(p part) io.Reader { return io.NewSectionReader(u.from, p.at, p.size) }

// create writes an object if its name is free. It is idempotent: if an earlier try succeeded and
// its response was lost, the name has the same content, which counts as success.
func (s *S3) create(ctx context.Context, name string, from io.ReaderAt, size int64) (record.Blob, error) {
	if !s.validName(name) {
		return record.Blob{}, fmt.Errorf("%q is no name for a checkpoint file", name)
	}
	u, err := newUpload(ctx, name, from, size, s.form())
	if err != nil {
		return record.Blob{}, err
	}
	if s.unconditional.Load() {
		return u.blob, s.createUnguarded(ctx, u)
	}
	// The server evaluates If-None-Match only after all parts are uploaded. Checking the name first
	// avoids a large upload in vain.
	if len(u.parts) > 1 {
		if err := s.same(ctx, u.blob); !errors.Is(err, errAbsent) {
			return u.blob, err
		}
	}
	return u.blob, s.createGuarded(ctx, u)
}

// createGuarded uses a conditional write. It retries if the name is taken but the object is absent,
// which means a concurrent deletion or a stale read.
func (s *S3) createGuarded(ctx context.Context, u *upload) error {
	delay := backoff.Delay{Min: requestPauseMin, Max: requestPauseMax}
	for {
		err := s.put(ctx, u, true)
		if errors.Is(err, errTaken) {
			err = s.same(ctx, u.blob)
		}
		if !errors.Is(err, errAbsent) || delay.AtMax() {
			return err
		}
		if delay.Sleep(ctx) != nil {
			return ended(ctx, err)
		}
	}
}

// createUnguarded is for servers without conditional writes. It checks the name before and after
// the write. Two concurrent writers of different content may both succeed, and the last write wins.
func (s *S3) createUnguarded(ctx context.Context, u *upload) error {
	if err := s.same(ctx, u.blob); !errors.Is(err, errAbsent) {
		return err
	}
	if err := s.put(ctx, u, false); err != nil {
		return err
	}
	return s.same(ctx, u.blob)
}

// same returns nil if the object under the name of blob has its content, ErrExists if it has other
// content, and errAbsent if there is no object. It compares the size and the digest in the
// metadata, and reads the object only if that has no digest.
func (s *S3) same(ctx context.Context, blob record.Blob) error {
	info, err := s.stat(ctx, "look at", blob.Name)
	switch written := info.UserMetadata[digestKey]; {
	case errors.Is(err, contract.ErrNotFound):
		return fmt.Errorf("%s: %w", blob.Name, errAbsent)
	case err != nil:
		return err
	case info.Size != blob.Size || written != "" && written != blob.Digest:
		return fmt.Errorf("%s: %w", blob.Name, contract.ErrExists)
	case written != "":
		return nil
	}
	return s.sameContent(ctx, blob)
}

// sameContent reads an object that has no digest: other tools may have copied the store.
func (s *S3) sameContent(ctx context.Context, blob record.Blob) error {
	f, err := s.Open(ctx, blob.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	err = contract.Verify(ctx, blob, f, io.Discard)
	if corrupt := (*contract.CorruptError)(nil); errors.As(err, &corrupt) {
		return fmt.Errorf("%s: %w", blob.Name, contract.ErrExists)
	}
	return err
}

// form returns the form of uploads that the server is known to need.
func (s *S3) form() form { return form{checksums: s.checksums.Load(), onePart: s.onePart.Load()} }

// put uploads a file. If guard is true, the write is conditional, and fails with errTaken if the name
// exists. If the server refuses the form of u, put changes that form, and keeps one that works for
// later files. Any write may find this out, because a bucket can get a lock while a job runs.
func (s *S3) put(ctx context.Context, u *upload, guard bool) error {
	for {
		err := s.send(ctx, u, guard)
		next := u.form
		switch {
		case err == nil, errors.Is(err, errTaken):
			s.checksums.CompareAndSwap(false, u.form.checksums)
			s.onePart.CompareAndSwap(false, u.form.onePart)
			return err
		case !next.checksums && hasCode(err, invalidRequest, "MissingContentMD5"):
			next.checksums = true
		case len(u.parts) > 1 && notImplemented(err):
			next.onePart = true
		default:
			return err
		}

		changed, err := newUpload(ctx, u.name, u.from, u.blob.Size, next)
		if err != nil {
			return err
		}
		u.parts, u.form = changed.parts, next
	}
}

// send uploads a file in its present form.
func (s *S3) send(ctx context.Context, u *upload, guard bool) error {
	o := minio.PutObjectOptions{
		UserMetadata: map[string]string{digestKey: u.blob.Digest}, ServerSideEncryption: s.encryption,
		DisableContentSha256: true, // no streaming signature: each request gets a precomputed hash
	}
	if IsTableBucket(s.options.Bucket) {
		o.UserMetadata = nil
	}
	if len(u.parts) > 1 {
		return s.putParts(ctx, u, o, guard)
	}
	if guard {
		o.SetMatchETagExcept("*")
	}
	return s.repeat(ctx, opWrite, u.name, func() error {
		info, err := s.core.PutObject(ctx, s.options.Bucket, s.key(u.name), u.content(u.parts[0]), u.blob.Size,
			u.parts[0].md5, u.parts[0].sha256, o)
		// S3 reports the version "null" while versioning is suspended.
		if info.VersionID != "" && info.VersionID != "null" {
			s.versioned.Store(true)
		}
		return err
	})
}

// putParts makes a multipart upload. If a concurrent request for the same key makes the completion
// fail with 409, S3 requires a new upload with all parts. Each upload carries the same condition.
func (s *S3) putParts(ctx context.Context, u *upload, o minio.PutObjectOptions, guard bool) error {
	delay := backoff.Delay{Min: requestPauseMin, Max: requestPauseMax}
	for tries := 1; ; tries++ {
		err := s.uploadParts(ctx, u, o, guard)
		if !errors.Is(err, errConflict) {
			return err
		}
		if delay.Sleep(ctx) != nil {
			return ended(ctx, err)
		}
		// The concurrent request may have created the object. Without a condition on the server,
		// only this check keeps the next upload from overwriting it.
		if found := s.same(ctx, u.blob); !errors.Is(found, errAbsent) {
			return found
		}
		if tries == uploadTries {
			return err
		}
	}
}

// uploadParts makes one multipart upload, and aborts it if it fails.
func (s *S3) uploadParts(ctx context.Context, u *upload, o minio.PutObjectOptions, guard bool) error {
	var id string
	err := s.repeat(ctx, "begin an upload of", u.name, func() (err error) {
		id, err = s.core.NewMultipartUpload(ctx, s.options.Bucket, s.key(u.name), o)
		return err
	})
	if err != nil {
		return err
	}
	done, err := s.sendParts(ctx, u, id)
	if err == nil {
		if err = s.complete(ctx, u, id, done, guard); err == nil {
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	_ = s.abort(ctx, u.name, id) // if this fails, Sweep aborts the upload later
	return err
}

// sendParts sends the parts of the multipart upload id, several at once. It returns the list that
// complete needs. S3 numbers parts from 1.
func (s *S3) sendParts(ctx context.Context, u *upload, id string) ([]minio.CompletePart, error) {
	done := make([]minio.CompletePart, len(u.parts))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(partsAtOnce)
	for i, p := range u.parts {
		group.Go(func() error {
			return s.repeat(ctx, "write a part of", u.name, func() error {
				sent, err := s.core.PutObjectPart(ctx, s.options.Bucket, s.key(u.name), id, i+1, u.content(p), p.size,
					minio.PutObjectPartOptions{Md5Base64: p.md5, Sha256Hex: p.sha256, DisableContentSha256: true})
				done[i] = minio.CompletePart{PartNumber: i + 1, ETag: sent.ETag}
				return err
			})
		})
	}
	return done, group.Wait()
}

// complete turns the parts of the multipart upload id into the object. It returns errConflict if
// the upload must start again, and errTaken if the name may exist already.
func (s *S3) complete(ctx context.Context, u *upload, id string, parts []minio.CompletePart, guard bool) error {
	var o minio.PutObjectOptions
	if guard {
		o.SetMatchETagExcept("*")
	}
	err := s.repeat(ctx, "complete", u.name, func() error {
		_, err := s.core.CompleteMultipartUpload(ctx, s.options.Bucket, s.key(u.name), id, parts, o)
		if isConflict(err) {
			return fmt.Errorf("%w: %w", errConflict, err)
		}
		return err
	})
	if errors.Is(err, contract.ErrNotFound) { // an earlier try completed the upload, and its response was lost
		return errTaken
	}
	return err
}
