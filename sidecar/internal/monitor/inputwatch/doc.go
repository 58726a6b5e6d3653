// Package inputwatch warns when Kafka retention is about to delete input that the job has not
// committed, or that a savepoint needs. It runs on the coordinator. Package retention makes the
// estimates; this package schedules them and logs the results.
//
// A need (retention.Need) is the input positions from which one restore would read. Its name, which
// is also in Risk.Need, is that of a savepoint, or "" for the last committed checkpoint.
package inputwatch
