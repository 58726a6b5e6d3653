package correct

import (
	"os"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestACompactionLagProtectsOnlyLaterRecords(t *testing.T) {
	m, e := &model{t: t}, kafkatest.Fake(t).Endpoint
	topic := e.CreateTopic("rows", 1, lagSetting+"=3600000")
	row := kafkatest.Record{Key: []byte("k"), Value: []byte("v")}
	e.Produce(topic, row, row, row)

	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: e.Brokers()})
	m.must(err)
	defer cluster.Close()
	store, err := checkpoint.NewDir(t.TempDir())
	m.must(err)
	catalog, err := checkpoint.NewCatalog(store, "job")
	m.must(err)

	lags, p := Lags{cluster, catalog}, kafka.TopicPartition{Topic: topic}
	if got := lags.firstUncleaned(t.Context(), p); got != 0 {
		t.Errorf("a lag that the job has never seen protects offset %d", got)
	}
	for _, end := range []int64{2, 3} {
		m.must(lags.noteTopic(t.Context(), topic, lags.current(t.Context(), topic)[topic], []int64{end}))
		if got := lags.firstUncleaned(t.Context(), p); got != 2 {
			t.Errorf("after an attempt at offset %d, the lag protects offset %d, want 2", end, got)
		}
	}

	golden, err := os.ReadFile("testdata/lag-v1.json")
	m.must(err)
	if stored, err := lags.notes().Get(t.Context(), topic); err != nil || stored != string(golden) {
		t.Errorf("stored %s (%v)", stored, err)
	}
}
