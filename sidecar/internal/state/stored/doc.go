// Package stored reads checkpoints and savepoints and compares their state with a pipeline. It
// changes nothing, and serves both recovery and the commands that run beside a job.
package stored
