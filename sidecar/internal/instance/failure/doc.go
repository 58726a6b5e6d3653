// Package failure defines the errors that end an attempt or a job, and classifies them.
//
// An error with an OperatorDecides method that returns true needs an administrator and stops the
// job. Its Loss method names the value for --accept-loss, and its Option method another flag of
// weir run that overrides the stop. Package sidecar exports the types through aliases.
package failure
