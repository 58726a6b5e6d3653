// Package dag is a checked pipeline: its nodes, the questions that later phases ask about them, and
// the construction of their operators. Package check builds it.
package dag
