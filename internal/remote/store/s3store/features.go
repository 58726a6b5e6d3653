package s3store

import (
	"context"
	"errors"
	"net/http"

	"github.com/minio/minio-go/v7"
)

// Some servers implement only a part of S3. This file finds out at the start what they lack.

// The operations, as errors name them.
const (
	opList    = "list"
	opCopy    = "copy"
	opWrite   = "write"
	opRemove  = "remove"
	opUploads = "list the unfinished uploads of"
)

// errUnconditional means that a server cannot hold the files of a sink.
var errUnconditional = errors.New("does not support conditional writes (If-None-Match)")

// Unsupported reports whether err says that the server lacks a feature, so that no retry can help.
func Unsupported(err error) bool { return errors.Is(err, errUnconditional) || notImplemented(err) }

// notImplemented reports whether the server does not implement a request, or one of its headers.
func notImplemented(err error) bool {
	var answer minio.ErrorResponse
	return errors.As(err, &answer) &&
		(answer.StatusCode == http.StatusNotImplemented || answer.Code == minio.NotImplemented)
}

// lackHint names the feature that the server has not implemented for op, and the fix. The response
// does not tell which part of a request is meant.
func (s *S3) lackHint(op string) string {
	feature, known := map[string]string{
		opList: "ListObjectsV2", opCopy: "CopyObject", opWrite: "PutObject", opRemove: "DeleteObject",
		opUploads: "ListMultipartUploads",
	}[op]
	if !known {
		feature = "this request"
	}
	switch {
	case s.options.Region == "" && !s.reached.Load(): // the client has asked for the region first
		return "the server does not implement GetBucketLocation or " + feature + "; set " + s.settings.Region
	case s.encryption != nil && op == opWrite:
		return "the server does not implement the encryption " + string(s.options.Encryption) +
			"; set it up there, or change " + s.settings.Encryption
	}
	return "the server does not implement " + feature + ", which Weir needs; use another server for " + s.locationKey
}

// require returns an error if the outcome of a trial request says that the server does not implement
// op. It ignores any other failure, which the real requests meet and report themselves.
func (s *S3) require(op string, outcome error) error {
	if !notImplemented(outcome) {
		return nil
	}
	return s.failed(op, "", outcome)
}

// absentKey names neither an object nor a directory, so trial requests for it change nothing.
func (s *S3) absentKey() string { return s.key(s.marker + "-absent") }

func (s *S3) requireListing(ctx context.Context) error {
	_, err := s.listOnce(ctx, listing{prefix: s.absentKey() + "/", limit: 1})
	return s.require(opList, err)
}

func (s *S3) requireCopying(ctx context.Context) error {
	return s.require(opCopy, s.copyOnce(ctx, s.absentKey(), s.absentKey()+"-copy"))
}

// listsUploads reports whether the server may implement the listing that Sweep needs.
func (s *S3) listsUploads(ctx context.Context) bool {
	_, err := s.core.ListMultipartUploads(ctx, s.options.Bucket, s.absentKey()+"/", "", "", "", 1)
	return !notImplemented(err)
}
