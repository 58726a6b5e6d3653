// Package storeio opens the checkpoint store and retries reads and writes while the store is
// unavailable.
package storeio
