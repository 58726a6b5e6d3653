package advice

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

// This file repairs jobs whose input is a table, and whose own rows of that table are of no help.

const (
	copyAccounts  = "SELECT name, balance FROM accounts"
	countAccounts = "SELECT 'all', COUNT(*) FROM accounts HAVING COUNT(*) >= 3"
)

// readAccounts makes the job read the compacted Debezium table accounts. Its dead letters end each
// replay at the job's offsets.
func (u *user) readAccounts(partitions int, selection string) {
	u.kafka.CreateExactTopic("accounts", partitions, "cleanup.policy=compact", "delete.retention.ms=3600000")
	u.kafka.CreateExactTopic("dead", 1)
	u.configure("totals", "cleanup.policy", "delete") // so that it keeps each record of the job
	u.edit(query, `CREATE TABLE accounts (name STRING PRIMARY KEY NOT ENFORCED, balance BIGINT, note STRING)
  WITH ('connector' = 'kafka', 'topic' = 'accounts', 'format' = 'debezium-json',
    'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead');
INSERT INTO totals `+selection+";")
}

// change sends an event to a partition. An empty event is a tombstone.
func (u *user) change(partition int32, name, event string) {
	r := kafkatest.Record{Partition: partition, Key: accountKey(name)}
	if event != "" {
		r.Value = []byte(event)
	}
	u.kafka.Produce("accounts", r)
	time.Sleep(time.Millisecond) // each change has a timestamp of its own
}

func accountKey(name string) []byte { return fmt.Appendf(nil, `{"name":%q}`, name) }

func update(name string, balance int, note string) string {
	return fmt.Sprintf(`{"op":"u","after":{"name":%q,"balance":%d,"note":%q}}`, name, balance, note)
}

func (u *user) setBalance(balance int, names ...string) {
	for _, name := range names {
		u.change(0, name, update(name, balance, ""))
	}
}

// snapshot sends a blocking snapshot, whose rows have its log position as their balance.
func (u *user) snapshot(position int, names ...string) {
	for i, name := range names {
		mark := "true"
		if i == 0 {
			mark = "first"
		} else if i == len(names)-1 {
			mark = "last"
		}
		u.change(0, name, fmt.Sprintf(`{"op":"r","after":{"name":%q,"balance":%d},"ts_ms":%d,"source":`+
			`{"connector":"postgresql","table":"accounts","snapshot":%q,"lsn":%[2]d}}`,
			name, position, time.Now().UnixMilli(), mark))
	}
}

// holdFetches fails each fetch from an offset of a topic, until release is called.
func (u *user) holdFetches(topic string, offset int64) (release func()) {
	isAtOffset := func(p kmsg.FetchRequestTopicPartition) bool { return p.FetchOffset == offset }
	return u.kafka.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Err: kerr.KafkaStorageError, Count: -1,
		When: func(r kmsg.Request) bool {
			return slices.ContainsFunc(r.(*kmsg.FetchRequest).Topics, func(t kmsg.FetchRequestTopic) bool {
				return slices.ContainsFunc(t.Partitions, isAtOffset)
			})
		},
	}).Remove
}

// wantNoTombstones fails if a row of totals has ever been deleted.
func (u *user) wantNoTombstones() {
	u.t.Helper()
	for _, r := range u.kafka.ReadCommitted("totals") {
		if r.Value == nil {
			u.t.Errorf("the row %s was deleted at offset %d", r.Key, r.Offset)
		}
	}
}

// The first record of the topic is never replaced, because kfake would then raise its start offset.
func TestALostStateKeepsTheRowsThatCompactionHides(t *testing.T) {
	for name, c := range map[string]struct {
		selection     string
		before, after map[string]int
	}{
		"copy": {
			copyAccounts, map[string]int{"ann": 1, "bob": 1, "cy": 1, "di": 1},
			map[string]int{"ann": 1, "bob": 2, "cy": 2, "di": 1, "ed": 1},
		},
		"count": {countAccounts, map[string]int{"all": 4}, map[string]int{"all": 5}},
	} {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.readAccounts(1, c.selection)
				u.setBalance(1, "ann", "bob", "cy", "di")
				u.job = u.start(runJob)
				u.awaitRows("totals", c.before)
				u.loseStore()
				u.change(0, "bad", "no event")
				u.setBalance(2, "bob", "cy")
				u.setBalance(1, "ed")
				u.kafka.Compact()

				// The rest of the input is slow to come, and the job is killed while it waits.
				release := u.holdFetches("accounts", 4)
				command := u.request(rebuildLost)
				for range 2 {
					if u.job != nil {
						u.job.Kill()
					}
					u.job = u.start(runJob)
					time.Sleep(30 * time.Second)
					u.awaitRows("totals", c.before)
				}
				release()
				u.ends(command, 0)

				u.awaitRows("totals", c.after)
				u.wantNoTombstones()
				if letters := u.kafka.ReadCommitted("dead"); len(letters) != 1 {
					t.Errorf("got %d dead letters, want 1", len(letters))
				}
				u.run("weir verify job.sql")
			})
		})
	}
}

func TestARollbackKeepsTheRowsThatCompactionHides(t *testing.T) {
	asUser(t, func(u *user) {
		u.readAccounts(1, copyAccounts)
		u.setBalance(1, "ann")
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"ann": 1})
		u.edit("name, balance FROM", "name, -balance FROM")
		u.restart()
		u.setBalance(1, "bob", "cy")
		u.awaitRows("totals", map[string]int{"ann": -1, "bob": -1, "cy": -1})
		u.stop()
		u.setBalance(2, "bob")
		u.setBalance(1, "di")
		u.kafka.Compact()

		u.edit("-balance", "balance")
		release := u.holdFetches("accounts", 3)
		command := u.request("weir rollback job.sql")
		u.job = u.start(runJob)
		time.Sleep(30 * time.Second)
		release()
		u.ends(command, 0)
		u.awaitRows("totals", map[string]int{"ann": 1, "bob": 2, "cy": 1, "di": 1})
		u.wantNoTombstones()
	})
}

// reloadAndLose deletes the row di by a reload, and then loses the store.
func (u *user) reloadAndLose() (reloaded map[string]int) {
	u.readAccounts(1, copyAccounts)
	u.snapshot(1, "ann", "bob", "cy", "di")
	u.snapshot(2, "ann", "bob", "cy")
	u.job = u.start(runJob)
	u.awaitRows("totals", map[string]int{"ann": 2, "bob": 2, "cy": 2, "di": 1})
	u.repair("weir rebuild job.sql --reload accounts")
	reloaded = map[string]int{"ann": 2, "bob": 2, "cy": 2}
	u.awaitRows("totals", reloaded)
	u.loseStore()
	return reloaded
}

func TestALostStateAsksWhetherATableWasReloaded(t *testing.T) {
	const reloadCommand = `your consent to delete the others: (.*)`
	t.Run("reload", func(t *testing.T) {
		asUser(t, func(u *user) {
			reloaded := u.reloadAndLose()
			u.repair(u.refused(rebuildLost + " --yes").says("all rows from before come back").find(reloadCommand))
			u.awaitRows("totals", reloaded)
			u.awaitStatus("is healthy")
			u.repair("weir rebuild job.sql")
			u.awaitRows("totals", reloaded)
		})
	})
	t.Run("keep", func(t *testing.T) {
		asUser(t, func(u *user) {
			u.reloadAndLose()
			u.repair(u.refused(rebuildLost + " --yes").override())
			u.awaitRows("totals", map[string]int{"ann": 2, "bob": 2, "cy": 2, "di": 1})
		})
	})
	t.Run("unread snapshot", func(t *testing.T) {
		asUser(t, func(u *user) {
			u.reloadAndLose()
			u.snapshot(3, "ann", "bob")
			u.repair(u.refused(rebuildLost + " --yes").find(reloadCommand))
			u.awaitRows("totals", map[string]int{"ann": 3, "bob": 3, "cy": 2})
			u.awaitStatus(isDamaged)
			u.repair("weir rebuild job.sql --reload accounts")
			u.awaitRows("totals", map[string]int{"ann": 3, "bob": 3})
		})
	})
}

// namesIn returns two names whose keys belong in a partition once the topic has two.
func namesIn(partition uint32) (first, second string) {
	names := slices.DeleteFunc(strings.Split("abcdefghijklmnop", ""), func(name string) bool {
		return record.Hash(accountKey(name))%2 != partition
	})
	return names[0], names[1]
}

func TestALostStateWithAnExpiredTombstoneOfAMovedKeyNeedsConsent(t *testing.T) {
	asUser(t, func(u *user) {
		u.readAccounts(1, copyAccounts)
		moves, added := namesIn(1)
		u.setBalance(1, moves)
		u.kafka.AddPartitions("accounts", 2)
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{moves: 1})
		u.change(1, "first", update("first", 1, ""))
		u.change(1, moves, "")
		u.change(1, added, update(added, 1, ""))
		u.awaitRows("totals", map[string]int{"first": 1, added: 1})
		u.loseStore()
		time.Sleep(2 * time.Hour)
		u.kafka.Compact()

		u.refused(rebuildLost+" --yes").says("deleted rows can come back", "--accept=lost-history")
	})
}

// The topic has two partitions all along, and its producer gets another partitioner.
func TestARollbackPastAMovedKeyWithoutItsLargeValueNeedsConsent(t *testing.T) {
	for name, partition := range map[string]int32{"moved": 0, "in place": 1} {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.readAccounts(2, "SELECT name, balance + CHAR_LENGTH(note) FROM accounts")
				u.setBalance(1, "bob")
				u.job = u.start(runJob)
				u.awaitRows("totals", map[string]int{"bob": 1})
				u.edit("balance +", "balance -")
				u.restart()
				u.change(1, "ann", update("ann", 10, "large"))
				u.awaitRows("totals", map[string]int{"ann": 5, "bob": 1})
				u.setBalance(1, "bob")
				u.change(partition, "ann", update("ann", 20, "__debezium_unavailable_value"))
				u.awaitRows("totals", map[string]int{"ann": 15, "bob": 1})

				u.edit("balance -", "balance +")
				command := "weir rollback job.sql"
				if name == "moved" {
					command = u.refused(command + " --yes").says("keys of topic accounts have moved").find(`(weir rebuild .*)`)
				}
				u.repair(command)
				u.awaitRows("totals", map[string]int{"ann": 25, "bob": 1})
			})
		})
	}
}
