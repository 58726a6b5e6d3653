// Package jobstatus defines the status document of a job, and derives what it means: the verdict,
// the diagnosis, what each operator waits for, and whether the job is ready.
//
// The parts of a running job fill in a Status. Package admin serves it and turns it into metrics.
// That package also exports the types under the same names, so their exported fields and methods
// are public. What only Weir needs is therefore a function here, and not a method.
package jobstatus
