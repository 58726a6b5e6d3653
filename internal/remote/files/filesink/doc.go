// Package filesink writes the records of a topic to files in a directory or a bucket, exactly once.
// docs/connectors/filesystem.md describes the behavior, and
// docs/internals/decisions/021-files-commit-through-a-log.md argues why it is safe.
//
// A writer collects the records of one Kafka partition in a spool on the local disk. A roll then
// takes three steps:
//
//  1. Stage one file for each directory, under a name that readers ignore.
//  2. Create the next commit of the partition's log. Only one writer can create it.
//  3. Publish the files by moving them to their names. Any writer can repeat this step.
//
// The package starts no goroutine. The writers of a Sink share its store, and take turns to encode.
//
// The store is the sink's directory or bucket. A roll here means turning the collected records into
// files, as in Flink's file sink, and not a rolling restart. A layout is one way to put records into
// columns and directories; backlog.go explains why a sink can have several.
package filesink
