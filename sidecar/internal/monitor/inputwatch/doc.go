// Package inputwatch warns when Kafka retention is about to delete input that the job has not
// committed, or that a savepoint needs. It runs on the coordinator. Package retention makes the
// estimates; this package schedules them and logs the results.
package inputwatch
