// Package deletion marks the deletions of rows that may come back soon.
//
// A row can leave a table for a moment, for example because an expression fails on one version of
// it and succeeds on the next. Consumers should not see such a deletion. So a sink may hold its
// tombstone back until the checkpoint, and drop it if the row returns. Hold tells which tombstones
// wait.
//
// A topic that feeds a database must show a deletion at once, because the database may depend on
// the order between different keys. Such a topic gets a provisional tombstone first, and a second
// one if the row has not returned. Headers tell these apart from ordinary tombstones.
//
// A further header marks the tombstones of a rebuild or a rollback, which must not cascade.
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
	// The mark goes first, because other steps expect their own header at the end.
	if !IsFailed(r) {
		r.Headers = slices.Concat([]record.Header{{Value: []byte(failedMark)}}, r.Headers)
	}
}

// IsFailed reports whether r has the mark of MarkFailed, which it may have inherited from the
// record that caused it.
func IsFailed(r *record.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h record.Header) bool { return string(h.Value) == failedMark })
}

// The value of these headers is the name of the topic that the tombstone was written to. Another job
// may copy the header to a tombstone in its own topic. The name then differs, so the copy is ignored.
const provisionalHeader, repeatedHeader, repairHeader = "weir.provisional", "weir.repeated", "weir.repair"

// Provisional returns a tombstone for a topic that will get another record of the same key: the
// row, or a result of Repeated. A reader may therefore skip it.
func Provisional(tombstone record.Record, topic string) record.Record {
	return withHeader(tombstone, provisionalHeader, topic)
}

// Repeated returns the tombstone that confirms a provisional one.
func Repeated(tombstone record.Record, topic string) record.Record {
	return withHeader(tombstone, repeatedHeader, topic)
}

// OfRepair returns a tombstone that a repair has caused. A database must not let its delete change
// any other row.
func OfRepair(tombstone record.Record, topic string) record.Record {
	return withHeader(tombstone, repairHeader, topic)
}

func withHeader(tombstone record.Record, name, topic string) record.Record {
	header := record.Header{Key: []byte(name), Value: []byte(topic)}
	tombstone.Headers = append(slices.Clip(tombstone.Headers), header)
	return tombstone
}

// IsProvisional reports whether a record of a topic is a provisional tombstone.
func IsProvisional(r *record.Record, topic string) bool {
	return r.Value == nil && slices.ContainsFunc(r.Headers, marks(provisionalHeader, topic))
}

// IsRepeated reports whether a record of a topic is a tombstone that confirms a provisional one.
func IsRepeated(r *record.Record, topic string) bool {
	return r.Value == nil && slices.ContainsFunc(r.Headers, marks(repeatedHeader, topic))
}

// IsOfRepair reports whether a record of a topic is a tombstone that a repair has caused.
func IsOfRepair(r *record.Record, topic string) bool {
	return r.Value == nil && slices.ContainsFunc(r.Headers, marks(repairHeader, topic))
}

// Plain reverses Provisional, Repeated and OfRepair. It returns any other record unchanged.
func Plain(r record.Record, topic string) record.Record {
	for _, name := range [...]string{provisionalHeader, repeatedHeader, repairHeader} {
		if isMark := marks(name, topic); r.Value == nil && slices.ContainsFunc(r.Headers, isMark) {
			r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), isMark)
		}
	}
	return r
}

// marks returns a test for the header with the given name whose value is topic.
func marks(name, topic string) func(record.Header) bool {
	return func(h record.Header) bool { return string(h.Key) == name && string(h.Value) == topic }
}

// Hold selects the tombstones of a topic that a sink holds back. They wait for the next settled
// checkpoint: one whose barrier reaches the sink after all results of the input that it covers. A
// later record of the same key cancels a waiting tombstone.
type Hold uint8

// The values of Hold, each of which includes the previous one.
const (
	HoldNone Hold = iota
	// HoldFailed selects the tombstones with the mark of MarkFailed.
	HoldFailed
	// HoldAll selects every tombstone.
	HoldAll
)
