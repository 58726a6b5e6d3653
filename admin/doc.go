// Package admin is the administration interface of a running job: an HTTP server with health,
// readiness, Prometheus metrics and the job's status as a JSON document, and the client of that
// document.
//
// The types of the status are defined in internal/report/jobstatus. The code that runs a job
// implements Job, whose methods assemble a Status on demand. Almost all metrics are rendered from a
// Status, so that the two agree and no hot path counts anything twice. Only timed events, such as
// the phases of a checkpoint, are reported to Metrics as they happen.
//
// series.go has the table of those metrics. flow.go and the files named *_series.go add to it. A
// verdict is the summary of a job's health that weir status prints, such as healthy or
// not_committing.
//
// A job of several instances implements Group too: it shows the cluster that they form, and takes
// instances out of it.
//
// The web page, probes, metrics and the status documents are open to every client. Reading keyed
// state or records, taking profiles, stopping the job and removing an instance need Options.Token
// or, if the server has no token, a local client. access.go has the rules. Other clients also get
// errors without the parts that may quote records; see redact.go. Comments call a route that
// needs no authorization open, and the others protected or restricted.
//
// The status has its version, SchemaVersion. Names in it are never changed or reused; new ones may
// be added.
package admin
