// Package managed runs jobs and commands against the logins and limits of managed Kafka services,
// which package tests/internal/provider imitates. It checks statuses, messages and times. Package
// life checks the results under the same faults, in its scenarios with the word managed.
package managed
