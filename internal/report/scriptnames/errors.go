package scriptnames

import "regexp"

// hashedField matches a generated field at the start of an error. The rest of the error may quote a record.
var hashedField = regexp.MustCompile(`^\w+\$[0-9a-f]{12}(\$\w+)*`)

// Failure wraps the error of a step for one record, so that it names a column and not a generated field.
func (n *Names) Failure(step string, cause error) error {
	if n == nil {
		return cause
	}
	return &columnError{names: n, step: step, cause: cause}
}

// columnError builds its text on demand, because most dropped records are only counted.
type columnError struct {
	names *Names
	step  string
	cause error
}

// Error implements error.
func (e *columnError) Error() string {
	column := func(field string) string { return e.names.Column(e.step, field) }
	return hashedField.ReplaceAllStringFunc(e.cause.Error(), column)
}

// Unwrap returns the cause.
func (e *columnError) Unwrap() error { return e.cause }
