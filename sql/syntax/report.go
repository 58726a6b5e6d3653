package syntax

import "slices"

// maxReported limits the errors of a Report, and maxWarnings its warnings. maxWarnings is higher,
// because a script may get many warnings about ignored options, which must not crowd out those
// about its queries.
const maxReported, maxWarnings = 20, 200

// Report collects the errors and the warnings about a script, each once.
type Report struct {
	Errors, Warnings []Error
}

// Errorf adds an error.
func (r *Report) Errorf(at Pos, format string, args ...any) {
	r.Errors = add(r.Errors, maxReported, Errorf(at, format, args...))
}

// Warnf adds a warning.
func (r *Report) Warnf(at Pos, format string, args ...any) {
	r.Warnings = add(r.Warnings, maxWarnings, Errorf(at, format, args...))
}

// WarnOnce adds a warning, unless the report has it for another position.
func (r *Report) WarnOnce(at Pos, message string) {
	if !r.hasWarning(message) {
		r.Warnf(at, "%s", message)
	}
}

// Advise adds a warning that a correct script can get too, unless the report has it already. Unlike
// other warnings, it does not count against the health of the job.
func (r *Report) Advise(at Pos, message string) {
	if !r.hasWarning(message) {
		r.Warnings = add(r.Warnings, maxWarnings, &Error{Pos: at, Message: message, IsAdvice: true})
	}
}

func (r *Report) hasWarning(message string) bool {
	return slices.ContainsFunc(r.Warnings, func(w Error) bool { return w.Message == message })
}

// Unsupported adds the error for a construct that Weir cannot run.
func (r *Report) Unsupported(at Pos, what, instead string) {
	r.Errors = add(r.Errors, maxReported, unsupported(at, what, instead))
}

// Full reports whether further errors are left out.
func (r *Report) Full() bool { return len(r.Errors) == maxReported }

func add(list []Error, limit int, e *Error) []Error {
	if len(list) == limit || slices.Contains(list, *e) {
		return list
	}
	return append(list, *e)
}
