// Package groups builds GROUP BY and DISTINCT. It chooses the key and the stored aggregates, and
// rewrites the SELECT list to read them.
package groups
