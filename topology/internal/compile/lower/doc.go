// Package lower lays a dag.Graph out over subtasks, and returns a physical.Plan.
package lower
