package waiting

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func TestTheStatusCountsTheRecordsThatWaitForATTL(t *testing.T) {
	virtual.Test(t, testTheStatusCountsTheRecordsThatWaitForATTL)
}

func testTheStatusCountsTheRecordsThatWaitForATTL(t *testing.T) {
	j := newJob(t)
	j.edit(`SET 'table.exec.state.ttl' = '1 h';
		CREATE TABLE untimed (id INT) WITH (KAFKA, 'topic' = 'copies');
		CREATE TABLE counts (id INT PRIMARY KEY NOT ENFORCED, n BIGINT)
		  WITH ('connector' = 'upsert-kafka', 'topic' = 'dead', 'key.format' = 'json', 'value.format' = 'json');
		INSERT INTO counts SELECT id, COUNT(*) FROM untimed GROUP BY id;`)

	var backlog []kafkatest.Record
	for day := range 20 {
		backlog = append(backlog, kafkatest.Record{Value: []byte(`{"id":1}`), Time: time.Now().AddDate(0, 0, day-30)})
	}
	j.kafka.Produce("copies", backlog...)
	unfinished := kafkatest.Record{Partition: 1, Value: backlog[0].Value}
	j.kafka.Transactional("open").Begin().Write("copies", unfinished)

	j.start()
	j.await("the backlog in the status", func(s jobstatus.Status) bool {
		return slices.ContainsFunc(s.Operators, func(o jobstatus.Operator) bool { return o.WaitingForTTL == 20 })
	})
}
