// Package tabledef describes a declared table: its columns, and how the key and the value of a
// record encode them. Package connector has its options.
package tabledef
