// Package upgrade is the logic of weir upgrade, weir rollback and weir rebuild. It runs beside a
// job, and never starts or stops an instance.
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
//
// A release is a revision together with a version of the binary. An edit is a change of the
// pipeline that continues from the existing state. The way back from a change is the savepoint
// from before it. A request is a record in the checkpoint store that asks the job for a repair. It
// is pending until it expires or is removed. A rollback request also stops being pending once the
// job has restored a savepoint. Before some rebuilds the job pauses: it stops reading, and writes
// all results that are due. The horizon of a topic is the time before which a rebuild changes none
// of its rows.
//
// In this package, a parameter named last is a committed checkpoint, normally the job's latest.
package upgrade
