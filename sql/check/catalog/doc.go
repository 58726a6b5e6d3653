// Package catalog checks CREATE TABLE. It asks a Catalog for the columns and topics that a script
// leaves out.
//
// A declared table becomes a relation.Relation, in which each column has the expression that reads
// it from a record. A physical column is one that is neither computed nor METADATA. A table may
// also be read from an input file in place of its topic. Its records are then the lines of that
// file, which have no Kafka key (tabledef.Table.OnLines).
package catalog
