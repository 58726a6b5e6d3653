package service

import "time"

// Kind tells what the caller can do about a failed call.
type Kind uint8

// The kinds.
const (
	// NotNow blames no event: no connection could be made, or the status was 408, 429, 502, 503
	// or 504.
	NotNow Kind = iota
	// Misconfigured blames no event, and needs a person: the status was 401, 403, 404 or a redirect,
	// or a certificate or a header file was unusable.
	Misconfigured
	// Failed may be caused by an event: any other status, a timeout, a connection that broke during
	// the call, or a reply that is too large or violates the protocol.
	Failed
)

// Error is a failed call. Its text is short, on one line, and never contains a secret.
type Error struct {
	Kind Kind
	// Status is the HTTP status of the response, or 0.
	Status int
	// TimedOut is true if Weir, or a proxy with status 408 or 504, has given up waiting for the service.
	TimedOut bool
	// RetryAfter is the pause that the service has asked for, or 0.
	RetryAfter time.Duration
	Cause      error
}

// Error implements error.
func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }
