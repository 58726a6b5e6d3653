// Package blueprint describes a pipeline for checkpoints and savepoints. A change of the stored form
// needs a converter in package released.
package blueprint
