package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// These tests roll back a job whose table could get other rows from the replay than it has now.

const (
	wrongSizes  = "SELECT id, -CHAR_LENGTH(body) FROM stock"
	unavailable = "__debezium_unavailable_value"
)

func TestARollbackPastAddedPartitionsOfDebeziumNeedsConsent(t *testing.T) {
	r := newStockRigKeeping(t, 1, "drop", time.Hour)
	stays, moves := idIn(0, 0), idIn(1, 0)
	good := r.with(sizes)
	r.set(stays, 1, "x")
	r.deploy(good)
	r.awaitRead()
	r.deploy(r.with(wrongSizes))
	r.set(moves, 1, "large")
	r.grow(2)
	r.set(moves, 2, unavailable)
	r.awaitRead()

	r.refuses([]string{"rollback", good}, "topic stock has gained partitions", "TOAST", "--accept=lost-history",
		"weir rebuild "+good+" --timeout")
	r.repair("rebuild", good)
	r.wantRows(map[int]int{stays: 1, moves: 5})

	// The savepoint of this edit has both partitions.
	r.deploy(r.with(wrongSizes))
	r.set(moves, 3, unavailable)
	r.awaitRead()
	r.repair("rollback", good)
	r.wantRows(map[int]int{stays: 1, moves: 5})
}

func TestARollbackPastACompactedLargeValueNeedsConsent(t *testing.T) {
	t.Parallel()
	for name, lastBody := range map[string]string{"left out": unavailable, "written again": "large"} {
		t.Run(name, func(t *testing.T) {
			r := newStockRigKeeping(t, 1, "fail", time.Hour)
			good := r.with(sizes)
			r.set(1, 1, "x")
			r.set(2, 1, "old")
			r.deploy(good)
			r.awaitRead()
			r.deploy(r.with(wrongSizes))
			r.set(2, 2, "large")
			r.set(2, 3, lastBody)
			r.compact(3)

			command := "rollback"
			if lastBody == unavailable {
				r.refuses([]string{command, good}, "compaction has removed records of topic stock", "TOAST",
					"weir rebuild "+good+" --timeout")
				command = "rebuild"
			}
			r.repair(command, good)
			r.want("1=1 2=5 3=1")
		})
	}
}

// Such a rollback runs no repair, and reads the input like any backlog. The job is down while the
// topic grows, and so no checkpoint has the new partition.
func TestARollbackOfUpsertsPastAddedPartitionsNeedsNoConsent(t *testing.T) {
	r := newStockRigKeeping(t, 1, "fail", time.Hour)
	r.tables = marketTables + strings.Replace(r.tables, "'kafka', 'topic' = 'stock', 'format' = 'debezium-json'",
		"'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json'", 1)
	tables := r.tables + "CREATE TABLE bills (id INT, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'bills', " +
		"'format' = 'json');\nINSERT INTO bills SELECT b.id, price * %d FROM buys b " +
		"JOIN stock FOR SYSTEM_TIME AS OF PROCTIME() s ON b.item = s.id;"
	r.kafka.CreateExactTopic("bills", 1)
	r.tables = fmt.Sprintf(tables, 1)
	good := r.with()
	r.deploy(good)
	r.tables = fmt.Sprintf(tables, 2)
	r.deploy(r.with())
	r.kafka.Produce("stock", r.event(1, `{"id":1,"price":1}`))
	r.awaitCommit(r.running, func(m *checkpoint.Manifest) bool {
		return slices.ContainsFunc(m.Positions, func(p record.Position) bool { return p.Topic == "stock" && p.Offset > 0 })
	})
	r.crash()
	r.kafka.AddPartitions("stock", 2)

	finish := r.roll("rollback", good, "--yes")
	r.run(good)
	finish()
}
