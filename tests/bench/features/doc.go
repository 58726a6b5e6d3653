// Package features measures the CPU time of each feature that the other benchmarks leave out, and
// compares it with a baseline from the same run. `make bench B=features` runs it, and prints a table.
//
// # Method
//
// Each row of the table runs one feature with GOMAXPROCS=1, first on a small input and then on one
// that is ten times as large. The difference in user and system time, divided by the difference in
// size, is the cost of a further unit. That cost excludes the start of the process. If a database or
// a service does a part of the work, its time counts too. The usual unit is an order in JSON, which
// has 25 fields and about 1,000 bytes.
//
// A row has one of three kinds of baseline:
//
//   - Another row, which does the same work without the feature.
//   - Another tool, such as DuckDB or COPY. It runs only on the large input. The time does not
//     include the start of Python or of a server.
//   - The row's own small input, including the start. The ratio then shows whether the cost grows
//     faster than the input.
//
// A row fails if its ratio exceeds its bound, or if it writes the wrong number of records. A bound
// says what the feature should cost, given the work that it adds to its baseline. A row without a
// bound is only a baseline, or a figure to read.
//
// # Variables
//
//	ROWS     names or patterns, separated by commas, such as filter,avro_*; all rows by default
//	RECORDS  the size of the large input, 100000 by default; far fewer give ratios that are noise
//	SYSTEM   weir@34b37b9 is a commit, and weir@/usr/bin/weir is a binary; the working tree by default
//
// The rows with functions in Go need the working tree, and are skipped for another SYSTEM.
package features
