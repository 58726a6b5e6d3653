// Package ranks builds the steps that order rows: top-N, deduplication, ORDER BY and calls with
// OVER.
package ranks
