// Package jobstatus defines the status document of a job, and derives what it means: the verdict,
// the diagnosis, what each operator waits for, and whether the job is ready.
//
// The parts of a running job fill in a Status. Package admin serves it and turns it into metrics.
//
// Each subtask and instance reports its part, and the Add methods sum the parts. Complete then
// derives the fields that "the server fills in". A status is called completed after that. Copies of
// a Status share their slices and maps, so code that works on a copy clones what it changes.
//
// A check is a function from a Status to a *Diagnosis, which is nil if the check finds nothing. Its
// result is called a finding. diagnose returns the first finding about what slows the job down, and
// judge collects the findings about its health. The detectors, such as StallDetector, compare
// successive statuses to find what a single one cannot show.
//
// A node is a source, operator or sink of the Graph. A share is a fraction from 0 to 1, usually of
// the recent time; see Load. A clock is the progress of a source in event time; see SourceClock. A
// service is an external endpoint that an operator calls, or to which a sink delivers.
package jobstatus
