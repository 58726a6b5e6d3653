// Package clause has what the clauses of a query share: the input, the names in scope, the hints,
// and the limits of the script.
package clause
