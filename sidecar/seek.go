package sidecar

import "github.com/weirstream/weir/sidecar/internal/topics/seek"

// SeekOfferError is an error that --seek overrides.
type SeekOfferError = seek.OfferError

// CheckSeeks checks the syntax of the values for Restore.Seek.
func CheckSeeks(values []string) error {
	_, err := seek.History{}.Pending(values)
	return err
}
