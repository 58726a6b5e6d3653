package stage

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
)

// When the Kafka key of a row changes and its primary key stays, Debezium deletes the row under the
// old Kafka key and inserts it under the new one. The two events are in different partitions, and
// often have the same timestamp. Only the events of one Kafka key have a known order.
//
// The table therefore keeps a claim for each Kafka key that has the row, and a delete ends only its
// own claim. Once all partitions are read, at most one claim is left, whatever the order was. Until
// then, the table shows the claim that was written last.

// maxClaims bounds the claims of one key. Each partition that lags behind can add one.
const maxClaims = 1024

var errNotUnique = fmt.Errorf("more than %d Kafka keys have a row with this PRIMARY KEY; "+
	"choose columns that are unique in the database", maxClaims)

// claim is the row that one Kafka key has for a primary key.
type claim struct {
	// version has the partition, offset and due time of the claim's newest change; see moved.go.
	version
	// kafkaKey is the hash of the Kafka key; see rowkey.Event.
	kafkaKey uint64
	// written is the greatest Kafka timestamp of the claim's changes.
	written int64
	// row is nil after a delete. The claim then stays for a while, so that an older change that
	// arrives later is recognized by its offset, and does not bring the row back.
	row []byte
}

// claims are those of one primary key, in the order in which they began.
type claims struct {
	list []claim
	// since is the Kafka timestamp of the last update or delete that came under a new Kafka key, as
	// after a change of the connector's key columns. No delete will come for the claims that were
	// written before that time, so storeClaims removes them.
	since int64
}

// shown returns the claim whose row the table has: of the claims with a row, the one that was
// written last. If no claim has a row, it returns the delete with the latest due time.
func (all *claims) shown() claim {
	best := claim{version: noVersion}
	for i, c := range all.list {
		switch {
		case c.row != nil && (best.row == nil || c.written >= best.written):
			best = c
		case best.row == nil && (i == 0 || c.due > best.due):
			best = c
		}
	}
	return best
}

// begin adds an empty claim for an event under a new Kafka key. If the event is an update or a
// delete, the row must have existed under another Kafka key, for which no delete will come. So the
// earlier claims of the same partition end.
func (all *claims) begin(e rowkey.Event, r *record.Record) error {
	if e.Kind == rowkey.Change {
		all.since = max(all.since, e.Written)
		all.list = slices.DeleteFunc(all.list, func(c claim) bool {
			return c.row != nil && c.number() == int64(r.Partition) && c.offset < r.Offset && c.written <= e.Written
		})
	}

	if len(all.list) >= maxClaims {
		all.list = slices.DeleteFunc(all.list, func(c claim) bool { return c.row == nil })
	}
	if len(all.list) >= maxClaims {
		return errNotUnique
	}

	all.list = append(all.list, claim{version: noVersion, kafkaKey: e.KafkaKey, written: e.Written})
	return nil
}

// applyClaimed applies a change whose Kafka key is not its primary key. It changes only the claim
// of that Kafka key, which it adds if necessary, and then chooses the claim whose row the table
// shows.
func (h *rows) applyClaimed(c *keyed.Call, r *record.Record, s *storedRow, e rowkey.Event) error {
	all, err := h.claimsOf(c, s, e)
	if err != nil {
		return err
	}
	wasShown := all.shown().kafkaKey == e.KafkaKey

	i := slices.IndexFunc(all.list, func(c claim) bool { return c.kafkaKey == e.KafkaKey })
	switch {
	case i >= 0:
	// This Kafka key has no claim, so its tombstone has nothing to end. If the table has no row, the
	// tombstone still gets a claim, because the row may yet come from another partition.
	case e.Kind == rowkey.Tombstone && s.row != nil:
		return nil
	// The event deletes an empty or zero key (BlankDelete), and no such row exists. Debezium writes
	// such values for columns that the database has not logged, so the real key is probably missing.
	// An event from before all.since is exempt, because its claim may have been removed.
	case e.Kind == rowkey.BlankDelete && e.Written > all.since:
		return fmt.Errorf("the deleted row with the key %q does not exist, so probably %w; "+
			"if the row really had that key, skip the event with on_error", c.Key, rowkey.ErrNoOldKey)
	default:
		if err := all.begin(e, r); err != nil {
			return err
		}
		i = len(all.list) - 1
	}

	own := &all.list[i]
	base := baseRow{version: own.version, row: own.row}
	if wasShown {
		base.origins = s.origins
	}
	newer := h.advance(c, r, &own.version, race{stored: own.written, arriving: e.Written, deleted: own.row == nil})
	row, copied, err := h.nextRow(r, base, newer)
	if err != nil {
		return err
	}
	own.row = row
	if newer {
		own.written = max(own.written, e.Written)
	}

	h.storeClaims(c, s, all)
	// The origins of copied values (unchanged.go) and the overtaken row (versions.go) are stored only
	// for the shown row, so a change of a hidden claim leaves them alone.
	if wasShown || all.shown().kafkaKey == e.KafkaKey {
		s.origins = copied
		h.noteOvertaken(c, r, s, newer)
	}
	return nil
}

// claimsOf returns the claims of a key. If a row was stored without claims, its Kafka key is
// unknown, and is taken to be that of e, its next event.
func (h *rows) claimsOf(c *keyed.Call, s *storedRow, e rowkey.Event) (*claims, error) {
	all := &h.claims
	*all = claims{list: all.list[:0], since: record.NoTime}

	switch {
	case len(s.claims) > 0:
		return all, all.read(s.claims, s.row)
	case s.row != nil:
		all.list = append(all.list, claim{s.version, e.KafkaKey, e.Written, s.row})
	default:
		// A deleted key may have no entry in the state. storeClaims has therefore saved claims.since in
		// h.deleted, the list of recent deletions, as the due time of a version.
		if v := h.deleted.find(c.Key); v != noVersion {
			all.since = v.due
		}
	}
	return all, nil
}

// storeClaims removes the claims that have ended, and puts the others into s, together with the
// shown row. Deleted claims stay while the key has no row, until the whole entry is removed. Beside a
// row, they stay only in a source with event time (h.byOffset), for as long as its disorder.
func (h *rows) storeClaims(c *keyed.Call, s *storedRow, all *claims) {
	all.list = slices.DeleteFunc(all.list, func(old claim) bool { return old.row != nil && old.written < all.since })
	if all.shown().row != nil {
		all.list = slices.DeleteFunc(all.list, func(old claim) bool {
			return old.row == nil && (!h.byOffset || old.due+h.disorder < c.Time)
		})
	}

	shown := all.shown()
	s.row, s.version, s.written = shown.row, shown.version, 0
	h.encodedClaims = all.append(h.encodedClaims[:0], s.row)
	s.claims = h.encodedClaims

	if s.row == nil && all.since != record.NoTime {
		h.deleted.add(c.Key, version{offset: onlyTopic, due: all.since})
	}
}
