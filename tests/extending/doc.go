// Package extending builds the programs of docs/extending.md and docs/go.md as separate modules and
// runs them.
package extending
