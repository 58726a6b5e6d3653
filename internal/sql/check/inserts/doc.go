// Package inserts fits the rows of a query to the columns and the key of the table of an INSERT.
package inserts
