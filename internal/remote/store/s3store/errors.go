package s3store

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/remote/store/contract"
)

// S3Error is a failed request to an S3 server.
type S3Error struct {
	// Op and Name say what was tried with which file; Name may be empty.
	Op, Name string
	// Store is the URL of the store.
	Store string
	// Hint says what is wrong and which key of the configuration decides it, where that is known.
	Hint string
	// Refused is true if the request will keep failing until the configuration or the permissions
	// change.
	Refused bool
	Cause   error
}

// Error names the operation, the fix if one is known, and the server's message.
func (e *S3Error) Error() string {
	what := strings.TrimSuffix(e.Op+" "+e.Store+"/"+e.Name, "/")
	if e.Hint != "" {
		return fmt.Sprintf("%s: %s (%s)", what, e.Hint, plain(e.Cause))
	}
	return fmt.Sprintf("%s: %s", what, plain(e.Cause))
}

// Unwrap returns the cause.
func (e *S3Error) Unwrap() error { return e.Cause }

// plain is the text of an error, with the code where the server gave one.
func plain(err error) string {
	var answer minio.ErrorResponse
	if errors.As(err, &answer) && answer.Code != "" {
		return answer.Code + ": " + answer.Message
	}
	return err.Error()
}

// A request with a transient error is tried up to requestTries times, with exponential backoff.
const (
	requestTries    = 5
	requestPauseMin = 50 * time.Millisecond
	requestPauseMax = time.Second
)

// repeat retries a request briefly. Longer retries are left to the caller, which should learn that
// the store is failing. The error is ErrNotFound, errTaken, that of ctx, or an *S3Error.
func (s *S3) repeat(ctx context.Context, op, name string, request func() error) error {
	var last error
	// A request to a server that does not answer takes the whole idle timeout (Silence). No try begins
	// after twice that time, so that the caller does not have to wait through all tries.
	patience := time.Now().Add(2 * s.options.Silence)
	delay := backoff.Delay{Min: requestPauseMin, Max: requestPauseMax, Jitter: true}
	for tries := 1; ; tries++ {
		err := request()
		if err == nil {
			s.reached.Store(true)
			return nil
		}
		if ctx.Err() != nil {
			return ended(ctx, last)
		}
		last = s.failed(op, name, err)
		if errors.Is(last, errTaken) {
			s.reached.Store(true)
		}
		if tries == requestTries || !passing(last) || time.Now().After(patience) {
			return last
		}
		if delay.Sleep(ctx) != nil {
			return ended(ctx, last)
		}
	}
}

// ended returns the reason why ctx has ended, together with the last error of a request, which may
// be nil.
func ended(ctx context.Context, last error) error {
	if last == nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: %w", context.Cause(ctx), last)
}

// failed classifies the error of a request. A missing object or upload becomes ErrNotFound. A
// conditional write whose name already exists becomes errTaken. Anything else becomes an *S3Error.
// That counts as refused if a fix is known, with two exceptions. The service that provides the
// credentials of a machine's IAM role may be unreachable for only a moment. And if a bucket vanishes
// after it has answered, its server may be starting without its disks.
func (s *S3) failed(op, name string, err error) error {
	var answer minio.ErrorResponse
	errors.As(err, &answer)
	switch {
	case meansAbsent(answer.Code):
		return fmt.Errorf("%s: %w", name, contract.ErrNotFound)
	case answer.StatusCode == http.StatusPreconditionFailed, answer.Code == minio.PreconditionFailed:
		return fmt.Errorf("%s: %w", name, errTaken)
	}
	e := &S3Error{Op: op, Name: name, Store: s.options.URL(), Cause: err}
	e.Hint = s.refusal(answer)
	if notImplemented(err) {
		e.Hint = s.lackHint(op)
	}
	if e.Hint == "" {
		e.Hint = s.refusedConnection(err)
	}
	vanished := answer.Code == minio.NoSuchBucket && s.reached.Load()
	e.Refused = e.Hint != "" && !errors.Is(err, errNoCredentials) && !vanished
	return e
}

// invalidRequest is the code with which Amazon refuses a request that this kind of bucket does not
// take. Only its message has the reason, so the caller tries another form of the request.
const invalidRequest = "InvalidRequest"

// hasCode reports whether the server responded with one of the error codes.
func hasCode(err error, codes ...string) bool {
	var response minio.ErrorResponse
	return errors.As(err, &response) && slices.Contains(codes, response.Code)
}

// isConflict reports whether the server responded with 409. For the request that completes a
// multipart upload, the same error can also arrive in the body of a response with status 200.
func isConflict(err error) bool {
	var response minio.ErrorResponse
	return errors.As(err, &response) &&
		(response.StatusCode == http.StatusConflict || response.Code == "ConditionalRequestConflict")
}

// passing reports whether err is transient, so that a prompt retry may succeed.
func passing(err error) bool {
	var e *S3Error
	// Missing credentials are not a refusal, but a prompt retry would not find them. After a
	// conflict, the whole multipart upload must be repeated and not just this request.
	if !errors.As(err, &e) || e.Refused || errors.Is(err, errNoCredentials) || errors.Is(err, errConflict) {
		return false
	}
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) || answer.StatusCode == 0 { // no answer, or none that could be read
		return true
	}
	switch answer.StatusCode {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	case http.StatusNotFound: // neither a missing object nor a refusal, so the request has gone astray
		return true
	}
	switch answer.Code {
	case "BadDigest", "IncompleteBody", "RequestTimeout", "XAmzContentSHA256Mismatch":
		// status 400: the request was damaged in transit
		return true
	case "InternalError", "ServiceUnavailable", "SlowDown":
		// status 200, where the server began to answer before it was done
		return true
	}
	return answer.StatusCode >= http.StatusInternalServerError
}

// refusal returns the fix for a permanent error response, or "" for any other response.
func (s *S3) refusal(answer minio.ErrorResponse) string {
	names := s.settings
	switch answer.Code {
	case minio.NoSuchBucket:
		return "there is no such bucket; create it, or correct " + s.locationKey
	case minio.InvalidBucketName:
		return "the bucket name is invalid; correct " + s.locationKey
	case "InvalidAccessKeyId", "XAdminUserNotFound": // the second code is that of the server versitygw
		return "the server does not know the access key; correct " + names.AccessKey + names.OtherLogin
	case "SignatureDoesNotMatch":
		return "the secret key does not match the access key; correct " + names.SecretKey + names.OtherLogin
	case "RequestTimeTooSkewed":
		return "the clocks of this machine and of the server are too far apart; synchronize them"
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, "PermanentRedirect",
		"IllegalLocationConstraintException":
		return "the bucket is in another region; correct " + names.Region + regionOf(answer) + ", or " + names.Endpoint
	}
	switch {
	case strings.HasPrefix(answer.Code, "KMS."):
		return "the KMS key cannot be used; correct " + names.KMSKey + ", or its policy"
	case answer.StatusCode == http.StatusForbidden, answer.StatusCode == http.StatusUnauthorized:
		return "access is denied; give the owner of " + names.AccessKey + " the permissions that " +
			"docs/operate/buckets.md lists"
	}
	return ""
}

func regionOf(answer minio.ErrorResponse) string {
	if answer.Region == "" {
		return ""
	}
	return " to " + answer.Region
}

// refusedConnection returns the fix for a permanent error that occurs before a response, or "".
func (s *S3) refusedConnection(err error) string {
	var verify *tls.CertificateVerificationError
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &verify):
		return "the server's certificate is not trusted here; name the authority in checkpoint.s3.ca"
	case errors.As(err, &header), errors.Is(err, http.ErrSchemeMismatch):
		return "the server does not speak TLS on this port; correct " + s.settings.Endpoint
	case errors.Is(err, errUnknownRegion):
		return "correct " + s.settings.Region + ", or use an ordinary bucket"
	case errors.Is(err, errNoCredentials):
		return "set " + s.settings.Login
	}
	return ""
}
