package s3store

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/weirstream/weir/internal/remote/secret"
)

// S3Credentials select the identity of this process. An access key takes precedence over a file.
// Without either, the order is the environment, the user's credentials file, and the role of the
// machine, container or pod.
type S3Credentials struct {
	AccessKey, SecretKey string
	// AccessKeyFile and SecretKeyFile, where not nil, override the two keys at each request.
	AccessKeyFile, SecretKeyFile *secret.Text
	// File is an AWS credentials file, and Profile is its section.
	File, Profile string
}

// connect returns a client that sends its requests through transport. It makes no request itself.
// AddressAuto needs no entry in the map below, because minio's zero value means automatic lookup.
func connect(o S3Options, keys credentials.Provider, transport http.RoundTripper) (*minio.Core, error) {
	at, err := url.Parse(cmp.Or(o.Endpoint, amazon))
	if err != nil {
		return nil, err
	}
	lookup := map[Addressing]minio.BucketLookupType{
		AddressPath: minio.BucketLookupPath, AddressHost: minio.BucketLookupDNS,
	}[o.Addressing]
	options := &minio.Options{
		Creds: credentials.New(&signer{provider: keys}), Secure: at.Scheme == "https",
		Transport: transport, Region: cmp.Or(o.Region, s3utils.GetRegionFromURL(*at)),
		BucketLookup: lookup, MaxRetries: 1, // S3.repeat does the retries
	}

	host, isAmazon := at.Host, s3utils.IsAmazonEndpoint(*at)
	if isAmazon && isDirectoryBucket(o.Bucket) {
		if options.Region == "" {
			return nil, errNoRegion
		}
		host, options.BucketLookup = directoryHost(options.Region), minio.BucketLookupDNS
		options.Transport = directoryTransport{next: transport, own: options.Creds, region: options.Region}
	}

	core, err := minio.NewCore(host, options)
	if err == nil && isAmazon {
		local, _ := net.InterfaceAddrs() // without them, IPv4 is the better guess
		core.SetS3EnableDualstack(needsDualStack(at, local))
	}
	return core, err
}

// markerName is the object that startup writes to test write access and conditional writes. No file
// of a store can have this name.
const markerName = ".weir"

const markerText = "This folder is a checkpoint store of Weir.\n"

// Prepare checks that the store is writable, and which features the server lacks. It retries
// transient errors of the write until ctx ends.
func Prepare(ctx context.Context, s *S3, logger *slog.Logger) error {
	var last error
	for {
		err := s.probe(ctx)
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			return ended(ctx, cmp.Or(last, err))
		}
		if !passing(err) {
			return err
		}
		if last == nil {
			logger.Warn("the checkpoint store does not answer yet, trying again", "error", err)
		}
		last = err
	}

	if err := s.requireListing(ctx); err != nil {
		return err
	}
	if !s.listsUploads(ctx) {
		s.hidesUploads.Store(true)
		logger.Warn("the S3 server does not implement ListMultipartUploads, so Weir cannot remove the parts "+
			"that a killed process has uploaded; let the server expire them", "store", s.options.URL())
	}
	if s.unconditional.Load() {
		logger.Warn("the S3 server does not support conditional writes (If-None-Match), "+
			"so the checkpoint store checks before and after each write; "+
			"concurrent writes of different content to one name would go undetected", "store", s.options.URL())
	}
	return nil
}

// probe tests write access, and sets s.unconditional if the server lacks conditional writes. It
// tries up to two writes of the marker, each on the condition that its name is free. A server with
// conditional writes rejects one of the two. A server without them either accepts both, or answers
// that the condition is not implemented.
func (s *S3) probe(ctx context.Context) error {
	u, err := newUpload(ctx, s.marker, strings.NewReader(s.markerText), int64(len(s.markerText)), s.form())
	if err != nil {
		return err
	}
	for range 2 {
		err := s.put(ctx, u, true)
		switch {
		case errors.Is(err, errTaken):
			return nil
		case notImplemented(err):
			s.unconditional.Store(true)
			return s.put(ctx, u, false)
		case err != nil:
			return err
		}
	}
	s.unconditional.Store(true)
	return nil
}
