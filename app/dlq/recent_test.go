package dlq

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestLatestAreTheJobsCommittedLetters(t *testing.T) {
	broker := kafkatest.Fake(t)
	broker.CreateExactTopic("dead", 1)
	letter := func(job string, n int) kafkatest.Record {
		return kafkatest.Record{Key: fmt.Append(nil, n), Time: time.Unix(1e9, 0), Headers: []record.Header{
			{Key: []byte("weir.error"), Value: []byte("bad")}, {Key: []byte("weir.job"), Value: []byte(job)},
		}}
	}
	for n := range 30 {
		broker.Produce("dead", letter("j", n))
	}
	broker.Produce("dead", letter("other", 30))
	broker.Transactional("t").Begin().Write("dead", letter("j", 31)).Abort()
	letters, err := NewRecent(kafka.Options{Brokers: broker.Brokers(), ClientID: "test"},
		compile(t, "", filterA, sinkA)).Latest(t.Context())
	if err != nil || len(letters) != 20-1 {
		t.Fatalf("%d letters, error %v", len(letters), err)
	}
	if l := letters[0]; l.Key.Text != "29" || l.Value != nil || l.Error != "bad" || l.Position != "dead/0/29" {
		t.Errorf("the newest is %+v", l)
	}
}

func TestAnyTimestampCanBeShown(t *testing.T) {
	l := letter{record: &scan.Record{}, timestamp: time.UnixMilli(math.MaxInt64)}
	if _, err := json.Marshal(l.summary()); err != nil {
		t.Error(err)
	}
}
