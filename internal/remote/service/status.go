package service

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/retryafter"
	"github.com/weirstream/weir/internal/report/excerpt"
)

const (
	// MaxRetryAfter limits the pause that a service can ask for.
	MaxRetryAfter = 5 * time.Minute
	// maxErrorBodyBytes is how much is read of the body of a failure.
	maxErrorBodyBytes = 4 << 10
)

// statusError returns the failure for a response with an unwanted status.
func statusError(resp *http.Response, secrets []string) *Error {
	kind, hint := classifyStatus(resp.StatusCode)
	text := strings.TrimSpace("status "+strconv.Itoa(resp.StatusCode)+" "+http.StatusText(resp.StatusCode)) + hint
	// Do not read the body of a 1xx status. After 101 Switching Protocols, the body is the
	// connection itself. The timeout does not apply to it, so the read could block forever.
	if resp.StatusCode >= http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBodyBytes))
		if start := excerpt.Of(string(body), secrets); start != "" {
			text += ": " + start
		}
	}
	return &Error{
		Kind: kind, Status: resp.StatusCode, TimedOut: isTimeout(resp.StatusCode),
		RetryAfter: retryafter.Parse(resp.Header.Get("Retry-After"), time.Now(), MaxRetryAfter), Cause: errors.New(text),
	}
}

func isTimeout(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusGatewayTimeout
}

// classifyStatus returns the kind of failure for an unwanted status, and advice to append to its
// text, which may be empty.
func classifyStatus(status int) (kind Kind, hint string) {
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusBadGateway, status == http.StatusServiceUnavailable,
		isTimeout(status):
		return NotNow, ""
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return Misconfigured, " (check headers and header_files)"
	case status == http.StatusNotFound:
		return Misconfigured, " (check the path in url)"
	case status/100 == 3:
		return Misconfigured, " (redirects are not followed; set url to the final address)"
	case status/100 == 2:
		return Failed, " (expected 200)"
	}
	return Failed, ""
}
