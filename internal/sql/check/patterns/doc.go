// Package patterns checks MATCH_RECOGNIZE.
package patterns
