// Package timers tests the table functions with timers: those that a script declares, and DELAY. Its
// jobs crash, change their parallelism and are edited at random, and their rows are compared with a
// plain computation.
package timers
