// Package restore finds the point from which an attempt starts.
//
// Resolver.LayOut plans the job for the current topics. Resolver.Resolve then commits or aborts the
// in-doubt transactions of the previous attempt, numbers the new attempt, and chooses the last
// committed checkpoint, the savepoint in the settings, or that of a rollback request (see
// stored.RollbackSavepoint). If the pipeline or the number of key groups has changed, it migrates
// the state into new files. The workers restore from the resulting Point.
//
// Resolve fails with an error of package failure if continuing would lose state or repeat results,
// unless the settings accept that.
package restore
