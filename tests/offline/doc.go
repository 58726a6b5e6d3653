// Package offline has the suites that need no broker, no server and no waiting. Most tests of SQL
// and of operators belong here. A test of commits to Kafka, of a cluster or of a timeout belongs in
// tests/virtual.
//
//	sql         SQL, from the script to the rows
//	oracle      pipeline files, compared with batch computations
//	ttl         TTLs on records whose timestamps disagree
//	settled     checkpoints in the middle of a change
//	schemas     formats that use a schema registry
//	connectors  table files, CSV and topic_from
//	plans       the stored plans of all examples
//	imports     which package may import which
//	style       the rules that golangci-lint cannot check
//
// Each test starts its job with Start of package app/offline, which runs the real operators
// on topics in memory. The job advances only when the test calls it, so a test never sleeps or
// polls. Commit processes all input and publishes the results:
//
//	c, err := config.Parse("job.sql", []byte(script), nil)
//	must(t, err)
//	job, err := offline.Start(offline.Options{Graph: c.Graph})
//	must(t, err)
//
//	_, err = job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5}`)})
//	must(t, err)
//	must(t, job.Commit(t.Context()))
//	results := job.Output("totals")
//
// Wait advances the job's clock, Restart is a crash, and Finish ends the input.
//
// A few files have the build tag integration. They give the same generated queries and edits to an
// outside judge, such as SQLite, PostgreSQL or a released binary, and belong to the release check.
package offline
