package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A directory is lost with its machine, so a job keeps its checkpoints in Kafka unless
// checkpoint.store says otherwise. This file chooses that default.

// DefaultStoreDir is the default store of the jobs that keep their checkpoints in a directory.
const DefaultStoreDir = "/var/lib/weir/checkpoints"

// resolveStore fills in checkpoint.store if it is not set. dir is DefaultStoreDir, except in tests.
//
// A bounded run keeps the directory, because each run would otherwise leave a topic behind. So does
// a job without transactions, whose brokers may have no compacted topics. An ephemeral instance has
// no lasting disk.
func (c *Config) resolveStore(dir string, isBounded bool) {
	if c.Checkpoint.Store != "" {
		return
	}
	c.storeDir = dir
	switch {
	case c.Cluster.Ephemeral:
		c.Checkpoint.Store = storeTopicOf(c.Job)
	case isBounded, c.Checkpoint.Guarantee == "at_least_once":
		c.Checkpoint.Store = "file://" + dir
	default:
		c.Checkpoint.Store = c.StoreOf(c.Job)
	}
}

// HasDefaultStore reports whether checkpoint.store is not set.
func (c *Config) HasDefaultStore() bool { return c.storeDir != "" }

// StoreOf returns the default store of a job, which need not be that of c. It requires HasDefaultStore.
//
// The job of c has the directory only if checkpoints are there. A start that is refused leaves other
// files, and a job in Kafka may keep backups there. Of another job, c needs just the savepoints.
func (c *Config) StoreOf(job string) string {
	dir := filepath.Join(c.storeDir, job)
	entries, err := os.ReadDir(dir)
	counts := func(e os.DirEntry) bool {
		return strings.HasPrefix(e.Name(), "chk-") || job != c.Job && e.Name() == "savepoints"
	}
	// The directory of a job is closed to other users, who should learn just that.
	_, missing := os.Stat(dir)
	isClosed := err != nil && missing == nil
	if isClosed || slices.ContainsFunc(entries, counts) {
		return "file://" + c.storeDir
	}
	return storeTopicOf(job)
}

func storeTopicOf(job string) string { return "kafka://" + job + "-weir-checkpoints" }
