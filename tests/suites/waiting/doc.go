// Package waiting stops, kills and edits jobs whose records wait for a function or a database.
//
// The random test needs the build tag integration. SEED selects its schedule, and ROUNDS its length.
package waiting
