// Package columnerror has the errors that tell which column of a record has failed. The texts of
// these errors are written into dead letters. Rewording one changes the IDs that weir dlq list shows.
package columnerror

// Error says which column could not be computed or written.
type Error struct {
	Column string
	Cause  error
}

// Wrap returns an *Error.
func Wrap(column string, cause error) error { return &Error{Column: column, Cause: cause} }

// Error implements error.
func (e *Error) Error() string { return e.Column + ": " + e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Split returns the parts of an *Error. It returns "" and err for any other error, including one that
// wraps an *Error.
func Split(err error) (column string, cause error) {
	if e, ok := err.(*Error); ok && e.Column != "" { //nolint:errorlint // a wrapper has text of its own
		return e.Column, e.Cause
	}
	return "", err
}

// Join is the inverse of Split.
func Join(column string, cause error) error {
	if column == "" {
		return cause
	}
	return Wrap(column, cause)
}

// ReadError says which field of the input could not be read.
type ReadError struct {
	Field string
	Cause error
}

// WrapRead returns a *ReadError.
func WrapRead(field string, cause error) error { return &ReadError{Field: field, Cause: cause} }

// Error implements error.
func (e *ReadError) Error() string { return "field " + e.Field + ": " + e.Cause.Error() }

// Unwrap returns the cause.
func (e *ReadError) Unwrap() error { return e.Cause }
