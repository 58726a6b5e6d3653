// Package storeio opens the checkpoint store and retries reads and writes while the store is
// unavailable. It also reports the problems of the store: lost files, quotas, and a cleanup that
// fails or falls behind. The cleanup is the removal of old checkpoints after a commit.
package storeio
