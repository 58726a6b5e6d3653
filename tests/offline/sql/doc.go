// Package sql tests SQL from the script to the rows. With the build tag integration, random queries are
// compared with the SQLite of Python. WEIR_SEEDS sets their number, and WEIR_SEED is the first seed.
//
// To add a step to the random queries, extend truthSteps if it tests what a sink may write, or a
// composer if it tests TTLs, windows or queries that share a job.
//
// truthSteps (truth_steps_test.go) pairs pieces of SQL with Go functions that compute their rows. A
// composer (composer_test.go) writes a random script as a chain of views.
package sql
