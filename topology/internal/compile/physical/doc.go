// Package physical is the plan that subtasks run: chains, steps and edges. Package lower builds it.
package physical
