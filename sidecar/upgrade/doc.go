// Package upgrade is the logic of weir upgrade, weir rollback and weir rebuild. It runs beside a
// job, and never starts or stops an instance.
//
// This package is part of Weir's implementation. Programs that embed Weir use package weir.
//
// An upgrade is Job.PlanUpgrade, Upgrade.Record and Upgrade.Await. A rollback is Job.PlanRollback,
// Rollback.Request and Rollback.Await. Planning changes nothing. The records in the checkpoint
// store are the only state, so each sequence can be repeated after an interruption.
//
// A rebuild is Job.PlanRebuild, Rebuild.ReplayAhead, Rebuild.Request and the waits that follow. A
// rollback and a rebuild are both repairs: the job replays its input, and corrects its upsert
// topics. Package sidecar/internal/state/repair has a worked example.
//
// A revision identifies a version of the pipeline, and a roll restarts the instances with another
// one. The former pipeline is the one that the job runs before that roll. A repair keeps a query if
// it leaves that query's state and rows alone. A risk is a harm to which the user must consent with
// --accept.
package upgrade
