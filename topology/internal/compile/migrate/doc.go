// Package migrate compares a pipeline with a stored blueprint, says what becomes of each
// operator's state, and converts that state.
package migrate
