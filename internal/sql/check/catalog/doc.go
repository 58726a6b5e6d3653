// Package catalog checks CREATE TABLE. It asks a Catalog for the columns and topics that a script
// leaves out.
package catalog
