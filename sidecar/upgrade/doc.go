// Package upgrade is the logic of weir upgrade and weir rollback. It runs beside a job, and never
// starts or stops an instance.
//
// This package is part of Weir's implementation. Programs that embed Weir use package weir.
//
// An upgrade is Job.PlanUpgrade, Upgrade.Record and Upgrade.Await. A rollback is Job.PlanRollback,
// Rollback.Request and Rollback.Await. Planning changes nothing. The records in the checkpoint store
// are the only state, so each sequence can be repeated after an interruption.
package upgrade
