// Package blueprint describes a pipeline for checkpoints and savepoints. Released versions read
// these descriptions, so their bytes must not change.
package blueprint
