// Package extending builds the program of docs/extending.md as a separate module and runs it.
package extending
