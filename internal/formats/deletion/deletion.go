// Package deletion has the headers of a deletion whose row may return before the checkpoint.
package deletion

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// failedMark is the value of an internal header.
const failedMark = record.InternalPrefix + "row fails"

// MarkFailed declares that r takes a row away only because an expression fails on its new version.
// The results of r inherit the mark.
func MarkFailed(r *record.Record) {
	if !IsFailed(r) { // other steps expect their header at the end
		r.Headers = slices.Concat([]record.Header{{Value: []byte(failedMark)}}, r.Headers)
	}
}

// IsFailed reports whether r or its cause has the mark of MarkFailed.
func IsFailed(r *record.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h record.Header) bool { return string(h.Value) == failedMark })
}

// provisionalHeader has the name of its topic as its value. Another job may copy the header to a
// tombstone in its own topic, where it must have no effect.
const provisionalHeader = "weir.provisional"

// Provisional returns a tombstone for a topic that will get another record of the same key: the
// row, or a plain tombstone. A reader may therefore skip it.
func Provisional(tombstone record.Record, topic string) record.Record {
	header := record.Header{Key: []byte(provisionalHeader), Value: []byte(topic)}
	tombstone.Headers = append(slices.Clip(tombstone.Headers), header)
	return tombstone
}

// IsProvisional reports whether a record of a topic is a result of Provisional.
func IsProvisional(r *record.Record, topic string) bool {
	return r.Value == nil && slices.ContainsFunc(r.Headers, marks(topic))
}

// Plain reverses Provisional. It returns any other record unchanged.
func Plain(r record.Record, topic string) record.Record {
	if IsProvisional(&r, topic) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), marks(topic))
	}
	return r
}

func marks(topic string) func(record.Header) bool {
	return func(h record.Header) bool { return string(h.Key) == provisionalHeader && string(h.Value) == topic }
}

// Hold tells which tombstones of a topic wait for a settled barrier. A later record of the same key
// cancels such a tombstone.
type Hold uint8

// The values of Hold, each of which includes the previous one.
const (
	HoldNone Hold = iota
	// HoldFailed selects the tombstones with the mark of MarkFailed.
	HoldFailed
	// HoldAll selects every tombstone.
	HoldAll
)
