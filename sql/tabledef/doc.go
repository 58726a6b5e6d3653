// Package tabledef describes a declared table: its columns, and how the key and the value of a
// record encode them. Package connector has its options.
//
// "Source" and "sink" are those of the pipeline file that a script compiles to, and names such as
// key_format and key_schema are keys of that file. Catalog is the type of package catalog that
// supplies what a script does not declare. The format raw stores a single column without any
// envelope: as text, as bytes, or as a binary number of fixed width.
package tabledef
