package waiting

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const starJoins = `
CREATE TABLE items (id INT PRIMARY KEY NOT ENFORCED, shop INT, maker INT) WITH (UPSERTS, 'topic' = 'items');
CREATE TABLE shops (id INT PRIMARY KEY NOT ENFORCED, n INT) WITH (UPSERTS, 'topic' = 'shops');
CREATE TABLE makers (id INT PRIMARY KEY NOT ENFORCED, n INT) WITH (UPSERTS, 'topic' = 'makers');
CREATE TABLE wide (id INT PRIMARY KEY NOT ENFORCED, n INT) WITH (UPSERTS, 'topic' = 'wide');
CREATE TABLE narrow (id INT PRIMARY KEY NOT ENFORCED, n INT) WITH (UPSERTS, 'topic' = 'narrow');
CREATE VIEW sold AS SELECT i.id, i.maker, s.n FROM items i JOIN shops s ON s.id = i.shop;
INSERT INTO wide SELECT i.id, i.n + m.n FROM sold i JOIN makers m ON m.id = i.maker;`

// upsert writes the rows with the keys below n. members returns their other columns.
func (j *job) upsert(topic string, n int, members func(id int) string) {
	var records []kafkatest.Record
	for id := range n {
		records = append(records, kafkatest.Record{
			Partition: int32(id % partitions),
			Key:       fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,%s}`, id, members(id)),
		})
	}
	j.kafka.Produce(topic, records...)
}

// awaitRows waits until a topic has the given number of rows, all with the same n.
func (j *job) awaitRows(topic string, rows, n int) {
	j.t.Helper()
	j.await(fmt.Sprint(rows, " rows with ", n, " in ", topic), func(jobstatus.Status) bool {
		last := map[string]string{}
		for _, r := range j.kafka.ReadCommitted(topic) {
			last[string(r.Key)] = string(r.Value)
		}
		for id := range rows {
			if last[fmt.Sprintf(`{"id":%d}`, id)] != fmt.Sprintf(`{"id":%d,"n":%d}`, id, n) {
				return false
			}
		}
		return true
	})
}

func newStarJob(t *testing.T) *job {
	j := newJob(t)
	for _, topic := range []string{"items", "shops", "makers", "wide", "narrow"} {
		j.kafka.CreateExactTopic(topic, partitions)
	}
	return j
}

func (j *job) editTables(statements string) {
	const upserts = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	j.edit(strings.ReplaceAll(statements, "UPSERTS", upserts))
}

// withN gives all rows the same column n.
func withN(n int) func(int) string { return func(int) string { return fmt.Sprint(`"n":`, n) } }

// startUncut starts a job whose star does not end at its inner join, as a stored star need not.
func (j *job) startUncut() {
	for _, s := range j.settings.Graph.Shortcuts {
		if s.Star != nil {
			s.Off = s.IsPart
		}
	}
	j.start()
}

// storesFirstResults reports whether the joins run as a chain.
func (j *job) storesFirstResults() bool {
	return slices.ContainsFunc(j.running.Status().States, func(s jobstatus.OperatorState) bool {
		return s.Operator == "sold-join-s.rows"
	})
}

// The new query reads the results between the joins, which the star has not stored.
func TestARestoreUnfoldsAStarFromItsFiles(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const items = 300
		j := newStarJob(t)
		j.upsert("shops", 2, withN(1))
		j.upsert("makers", 7, withN(10))
		j.upsert("items", items, func(id int) string { return fmt.Sprintf(`"shop":%d,"maker":%d`, id%2, id%7) })
		j.editTables(starJoins)
		j.startUncut()
		j.awaitRows("wide", items, 11)
		if j.storesFirstResults() {
			t.Fatal("the joins form no star")
		}
		j.stop()

		written := len(j.kafka.ReadCommitted("wide"))
		j.editTables(starJoins + "INSERT INTO narrow SELECT id, n FROM sold;")
		j.start()
		j.awaitRows("narrow", items, 1)
		if got := len(j.kafka.ReadCommitted("wide")); got != written || !j.storesFirstResults() {
			t.Errorf("the edit has written %d records to wide; the job has %v", got-written, j.running.Status().States)
		}

		j.upsert("makers", 7, withN(20))
		j.awaitRows("wide", items, 21)
		j.upsert("shops", 3, withN(2))
		j.upsert("items", items/2, func(id int) string { return fmt.Sprintf(`"shop":2,"maker":%d`, id%5) })
		j.awaitRows("wide", items, 22)
		j.awaitRows("narrow", items, 2)
		j.stop()
	})
}

// One shop in ten exists, so the first join drops the other items.
func TestAnEditEndsAStarThatDropsMostRows(t *testing.T) {
	for shops, ends := range map[int]bool{1: true, 5: false} {
		t.Run(fmt.Sprint(shops), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				const items = 1200
				j := newStarJob(t)
				j.upsert("shops", shops, withN(1))
				j.upsert("makers", 7, withN(10))
				j.upsert("items", items, func(id int) string { return fmt.Sprintf(`"shop":%d,"maker":%d`, id/120, id%7) })
				j.editTables(starJoins)
				j.startUncut()
				j.awaitRows("wide", 120*shops, 11)
				j.stop()

				j.start()
				j.upsert("makers", 7, withN(15))
				j.awaitRows("wide", 120*shops, 16)
				if j.storesFirstResults() {
					t.Error("a mere restart has ended the star")
				}
				j.stop()

				j.editTables(starJoins + "INSERT INTO narrow SELECT id, n FROM makers;")
				j.start()
				j.upsert("makers", 7, withN(20))
				j.awaitRows("wide", 120*shops, 21)
				if j.storesFirstResults() != ends {
					t.Errorf("the job has %v", j.running.Status().States)
				}
				j.upsert("shops", 10, withN(2))
				j.awaitRows("wide", items, 22)
				j.stop()
			})
		})
	}
}
