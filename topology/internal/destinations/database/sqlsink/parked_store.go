package sqlsink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/record"
)

// The records of parked changes stay in the topic, and weir_offsets tells which they are. That
// needs no further table, and these rows stay consistent with the offsets when an administrator
// restores a backup or resets the offsets to fill the table again. In the layout below, "the count"
// is the partition count of the topic. This is a stored format, whose version is the digit in
// parkedSuffix:
//
//	topic                next_offset                                  partitions
//	TOPIC                that of the oldest parked change             the negated count
//	TOPIC@parked.1       the offset after the last taken record       the count
//	TOPIC@parked.1/41    41; any other value skips the change         the count
//
// The last two kinds of rows count only while partitions is negative in the first. Otherwise they
// are void, and are ignored. A binary that cannot park changes writes the partition again from the
// oldest parked change. It stores a positive count, and so makes them void.
const parkedSuffix = "@parked.1"

// onlyCursors is a condition that leaves out the rows of parked changes, and that of keptSuffix.
const onlyCursors = " AND topic NOT LIKE '%@parked.%' AND topic NOT LIKE '%@kept.%'"

// maxParkedRows limits the rows of one statement.
const maxParkedRows = 256

// parkedRows has next_offset for each extra row of a partition, that is, each row whose topic has
// parkedSuffix. The map's key is what follows parkedSuffix in the column topic: "" for the row with
// the offset after the last taken record, and "/41" for the change at offset 41.
type parkedRows map[string]int64

func nameOfParked(offset int64) string { return "/" + strconv.FormatInt(offset, 10) }

// rowsOfParked returns the rows for the parked changes at offsets. taken is the offset after the
// last taken record. Without parked changes there are no rows at all.
func rowsOfParked(offsets []int64, taken int64) parkedRows {
	rows := parkedRows{}
	for _, offset := range offsets {
		rows[""], rows[nameOfParked(offset)] = taken, offset
	}
	return rows
}

// offsets returns the sorted offsets of the parked changes, given the partition's cursor. It
// ignores void rows: all rows if the cursor has no parked changes, and those outside the range from
// the cursor's offset to cursor.taken. It also ignores a row whose next_offset differs from its
// name, which is how an administrator skips a change.
func (rows parkedRows) offsets(at cursor) (parked []int64) {
	for name, offset := range rows {
		if at.parks && name == nameOfParked(offset) && at.Offset <= offset && offset < at.taken {
			parked = append(parked, offset)
		}
	}
	slices.Sort(parked)
	return parked
}

// grantForParking returns the GRANT statement that an administrator must run before a change can be
// parked, or "" if the database user has the privilege. Without DELETE on weir_offsets, the row of
// a parked change would stay forever.
func (o offsets) grantForParking(ctx context.Context) (string, error) {
	if allowed, err := o.conn.hasPrivilege(ctx, offsetsName(o.of), "DELETE"); allowed || err != nil {
		return "", err
	}
	user, err := o.conn.query(ctx, "SELECT current_user")
	if err != nil {
		return "", err
	}
	return "GRANT DELETE ON " + o.shownName() + " TO " + o.conn.dialect().quoteUser(user[0][0]), nil
}

// loadParked returns all rows for the parked changes of a partition, including the void ones.
func (o offsets) loadParked(ctx context.Context, partition int32) (parkedRows, error) {
	prefix := o.topic + parkedSuffix
	found, err := o.query(ctx, "SELECT topic, next_offset FROM "+o.name()+o.ofTable()+
		` AND left(topic, length($3)) = $3 AND "partition" = $4`, prefix, partition)

	rows := make(parkedRows, len(found))
	for _, r := range found {
		rows[strings.TrimPrefix(r[0], prefix)], _ = strconv.ParseInt(r[1], 10, 64) // a bigint
	}
	return rows, err
}

// parkedOffsets returns the cursor of the partition of p, and the offsets of its parked changes.
func (o offsets) parkedOffsets(ctx context.Context, p record.Position) (cursor, []int64, error) {
	at, err := o.load(ctx, p)
	if err != nil || !at.parks {
		return at, nil, err
	}
	rows, err := o.loadParked(ctx, p.Partition)
	return at, rows.offsets(at), err
}

// storeParked turns the extra rows of a partition from old into rows, by updating, inserting and
// deleting those that differ. The transaction must have locked the partition's offset.
func (o offsets) storeParked(ctx context.Context, at record.Position, partitions int, old, rows parkedRows) error {
	var gone, added []string
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if _, stays := rows[name]; !stays {
			gone = append(gone, name)
		}
	}
	for name, offset := range rows {
		switch before, found := old[name]; {
		case !found:
			added = append(added, name)
		case before != offset:
			_, err := o.query(ctx, "UPDATE "+o.name()+" SET next_offset = $5, topic_id = $6"+o.ofPartition(),
				o.topic+parkedSuffix+name, at.Partition, offset, at.TopicID)
			if err != nil {
				return err
			}
		}
	}

	for names := range slices.Chunk(added, maxParkedRows) {
		// query supplies $1 and $2, so args starts at $3. Each row adds its topic and its offset.
		args, values := []any{at.Partition, at.LeaderEpoch, at.TopicID, partitions}, []string(nil)
		for _, name := range names {
			args = append(args, o.topic+parkedSuffix+name, rows[name])
			values = append(values, fmt.Sprintf("($1, %s$%d, $3, $%d, $4, $5, $6)",
				o.withRelation("$2, "), len(args)+1, len(args)+2))
		}
		if _, err := o.query(ctx, o.insert()+strings.Join(values, ", "), args...); err != nil {
			return err
		}
	}
	return o.deleteParked(ctx, at.Partition, gone)
}

// deleteParked deletes the rows with the given names, which are keys of parkedRows. It selects each
// row by its primary key. In MySQL, a scan would wait for the locks of other partitions.
func (o offsets) deleteParked(ctx context.Context, partition int32, all []string) error {
	for names := range slices.Chunk(all, maxParkedRows) {
		args, list := []any{partition}, []string(nil)
		for _, name := range names {
			args = append(args, o.topic+parkedSuffix+name)
			list = append(list, fmt.Sprint("$", len(args)+2))
		}
		_, err := o.query(ctx, "DELETE FROM "+o.name()+o.ofTable()+
			` AND "partition" = $3 AND topic IN (`+strings.Join(list, ", ")+")", args...)
		if err != nil {
			return err
		}
	}
	return nil
}

// unpark deletes the rows of some changes. The writer of their partition notices that in its next
// transaction. The caller has called lockPartitions.
func (o offsets) unpark(ctx context.Context, changes []place) error {
	names := map[int32][]string{}
	for _, at := range changes {
		names[at.partition] = append(names[at.partition], nameOfParked(at.offset))
	}
	for partition := range names {
		if err := o.deleteParked(ctx, partition, names[partition]); err != nil {
			return err
		}
	}
	return nil
}

// lockPartitions keeps all other writers of the topic waiting until the transaction ends.
func (o offsets) lockPartitions(ctx context.Context) error {
	_, err := o.query(ctx, "SELECT 1 FROM "+o.name()+o.ofTable()+` AND topic = $3 ORDER BY "partition" FOR UPDATE`,
		o.topic)
	return err
}
