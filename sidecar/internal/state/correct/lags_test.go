package correct

import (
	"log/slog"
	"os"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestACompactionLagProtectsOnlyLaterRecords(t *testing.T) {
	m, fake := &model{t: t}, kafkatest.Fake(t)
	e := fake.Endpoint
	topic := e.CreateTopic("rows", 1, scan.LagSetting+"=3600000", "cleanup.policy=compact", "delete.retention.ms=0")
	row := kafkatest.Record{Key: []byte("k"), Value: []byte("v")}
	e.Produce(topic, row, row, row)

	client, err := scan.Open(t.Context(), kafka.Options{Brokers: e.Brokers()})
	m.must(err)
	defer client.Close()
	cluster := client.Cluster
	store, err := checkpoint.NewDir(t.TempDir())
	m.must(err)
	catalog, err := checkpoint.NewCatalog(store, "job")
	m.must(err)

	lags, p := Lags{cluster, catalog}, kafka.TopicPartition{Topic: topic}
	if got := lags.firstUncleaned(t.Context(), p); got != 0 {
		t.Errorf("a lag that the job has never seen protects offset %d", got)
	}
	for _, end := range []int64{2, 3} {
		m.must(lags.noteTopic(t.Context(), topic, scan.CurrentLags(t.Context(), cluster, topic)[topic], []int64{end}))
		if got := lags.firstUncleaned(t.Context(), p); got != 2 {
			t.Errorf("after an attempt at offset %d, the lag protects offset %d, want 2", end, got)
		}
	}

	// kfake ignores the lag. It removes the tombstone, whose offset then looks unused.
	e.Produce(topic, kafkatest.Record{Key: []byte("unused")})
	e.Transactional("job").Begin().Write(topic, kafkatest.Record{Key: []byte("new"), Value: row.Value}).Commit()
	fake.Compact()
	described, err := client.Describe(t.Context(), topic)
	m.must(err)
	for from, want := range map[int64]int64{0: 4, 3: 0} {
		got, err := FetchWith(client, lags, slog.Default())(t.Context(), described, 0, scan.Span{From: from, To: 5})
		if err != nil || got.Gaps.Compacted != want {
			t.Errorf("from offset %d, the gaps are %+v (%v), want their end at %d", from, got.Gaps, err, want)
		}
	}

	golden, err := os.ReadFile("testdata/lag-v1.json")
	m.must(err)
	if stored, err := lags.notes().Get(t.Context(), topic); err != nil || stored != string(golden) {
		t.Errorf("stored %s (%v)", stored, err)
	}
}
