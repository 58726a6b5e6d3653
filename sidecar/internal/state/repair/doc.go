// Package repair has the coordinator's rules for a rollback or a rebuild.
//
// A repair is a checkpoint.Repair in each manifest. An attempt runs one phase of it. The Tracker marks that
// phase as done, the attempt is drained, and the next one begins the next phase. So a crash needs no rule of
// its own. Package correct does the work of the subtasks.
package repair
