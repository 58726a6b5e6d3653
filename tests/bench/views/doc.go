// Package views measures the reads of a view, and those of PostgreSQL with the same rows and changes.
// `make bench-views` runs it. It takes these variables:
//
//	ROWS          the size of the view, 10000000 by default
//	READ_SECONDS  how long each kind of read runs, 10 by default
package views
