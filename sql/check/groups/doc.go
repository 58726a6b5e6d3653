// Package groups builds GROUP BY and DISTINCT. It chooses the key and the stored aggregates, and
// rewrites the SELECT list to read them.
//
// SELECT shop, SUM(price) / 2 ... GROUP BY shop gives a relation.Group with the key ROW(shop) and
// one stored field for the sum. The SELECT list then reads KEY(1), and divides that field by 2.
// Expressions are matched by their canonical text (expr.Expr.Text). The timing of a column tells
// how far its value can lie from the event time of its record; see package eventtime.
package groups
