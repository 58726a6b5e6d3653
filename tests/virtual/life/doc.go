// Package life generates a random SQL job and its life: a sequence of traffic, faults, edits and
// repairs. It runs both in virtual time, and checks the results against a reference that shares no
// code with Weir. Simulated applications, called the services, write the input of the job. To trade
// is to send them requests.
//
// A life is a text with one operation in each line:
//
//	job instances=1 parallelism=2 totals=90 enriched=80
//	trade count=20 seed=1
//	edit totals=40
//	trade count=20 seed=2
//	trim orders percent=30
//	rollback back=1 succeeds
//
// Each query has a limit, as in WHERE amount < 90, and an edit changes that limit. A failed test
// prints its life. Save that as testdata/NAME.txt, and delete lines while it still fails:
//
//	make t P=./tests/virtual/life RUN=WrittenLives/NAME ARGS=-v
//
// The order of goroutines varies, so a race may need -count. LOG=1 prints the output of the job and
// of the commands.
//
// The table usage in text_test.go lists the operations with their arguments:
//
//   - count is a number of requests to the services. On job, kill or rescale, they form a backlog.
//   - A fault ends with its operation, so kill also starts the instance again.
//   - With the word managed, the job must log in to Kafka, as with a managed service. The operations
//     refuse, renew and throttle are the faults of such a Kafka.
//   - grow writes rows to the table members or visitors, adds partitions, and deletes most of them.
//     On job, rows= does that to both tables before the first start.
//   - shuffle changes or deletes about half the rows of such a table.
//   - stop keeps the job down meanwhile. The table may also be grown and compacted, and the job may
//     crash, or restore a savepoint. It may exit only at a gap after the tombstones have expired. The
//     life then follows its advice, which must give the right rows.
//   - churn changes or deletes random rows of such a table, enough to exceed a small cache-mib. With
//     the word crash, the job is killed while it reads them. The query stacked reads both tables, and
//     its limit is the seed of random SQL.
//   - forge lets each append topic show a missing or an altered record. weir verify must not call it
//     right then, and must find no difference in it at any other time.
//   - back=1 selects the newest savepoint. An edit or a repair leaves one.
//   - A weir command such as rollback may refuse to act, or find no savepoint. That fails the test
//     only if its line has the word succeeds.
//   - If a refusal recommends another command that needs no consent from the user, the life runs
//     that, and it must succeed. With the word advised, the test fails without such a refusal.
//   - Each life ends with a few further requests, which show whether the state fits the rows.
//     weir verify must then count exactly the rows that differ from those of a new job, or say that
//     it cannot check them. The command that it prints must remove the differences.
//   - spoil lets another producer delete, alter or add a row for a while. weir verify must report it.
//
// Instances and commands run through cli.Run. The broker is kfake.
//
// # The reference
//
// For each key of each output, the reference has the successive versions of its row, called steps.
// Where timing allows several rows, a step lists them all. Each committed record must match a step,
// and no record may go back to an earlier one. Within three minutes, each key must reach its last
// step. The job has then settled. Where a step allowed several rows, the later steps continue from
// the one that the job has written.
//
// # The health that the job reports
//
// No instance may call the job healthy while a readable record has waited a minute for the job's
// commit. At the end of a life, each instance must call it healthy. If a warning lasts until
// someone acts, the life first does what it says. It also acknowledges the known damage, which must
// have each skip of the life, and nothing else unless the life has lost input.
//
// # Extending it
//
//   - A query is an entry of queries, with its SQL and a function that gives its steps.
//   - An operation is a case of life.perform, with an entry in usage and in the menu of a theme.
//     A theme (draw_test.go) is a kind of random life, and its menu lists the possible operations.
//   - An incident, which spoils results from outside the job, is an entry of incidents.
//   - The rows that a repair may leave are in repair.allowed.
//
// docs/internals/faults.md lists what is not checked.
package life
