// Package statedir manages a job's directory below state.dir: the lease that gives one process
// exclusive use of it, and scratch directories for temporary files.
package statedir
