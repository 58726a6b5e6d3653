package syntax

import "slices"

// maxReported limits the errors of a Report, and also its warnings.
const maxReported = 20

// Report collects the errors and the warnings about a script, each once.
type Report struct {
	Errors, Warnings []Error
}

// Errorf adds an error.
func (r *Report) Errorf(at Pos, format string, args ...any) {
	r.Errors = add(r.Errors, Errorf(at, format, args...))
}

// Warnf adds a warning.
func (r *Report) Warnf(at Pos, format string, args ...any) {
	r.Warnings = add(r.Warnings, Errorf(at, format, args...))
}

// Unsupported adds the error for a construct that Weir cannot run.
func (r *Report) Unsupported(at Pos, what, instead string) {
	r.Errors = add(r.Errors, unsupported(at, what, instead))
}

// Full reports whether further errors are left out.
func (r *Report) Full() bool { return len(r.Errors) == maxReported }

func add(list []Error, e *Error) []Error {
	if len(list) == maxReported || slices.Contains(list, *e) {
		return list
	}
	return append(list, *e)
}
