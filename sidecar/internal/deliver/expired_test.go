package deliver

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func TestAKeyedDestinationHaltsWhereATombstoneMayHaveExpired(t *testing.T) {
	for outage, want := range map[time.Duration]string{time.Minute: "", 2 * time.Hour: "restart with --accept-loss=out"} {
		virtual.Test(t, func(t *testing.T) {
			f := topicWith(t, "a b", 0, "cleanup.policy=compact", "delete.retention.ms=3600000")
			j := newLossJob(t, f)
			j.wantReport(upsertingAt(0), "")

			f.Produce("out", kafkatest.Record{Key: []byte("b"), Time: time.Now()})
			time.Sleep(outage)
			for _, key := range []string{"c", "c", "z"} {
				f.Produce("out", kafkatest.Record{Key: []byte(key), Value: []byte("{}"), Time: time.Now()})
			}
			f.Compact()

			j.wantReport(upsertingAt(2), want)
			if want != "" {
				flag := offered(t, j.wantReport(upsertingAt(2), want))
				j.wantReport(upsertingAt(2), "may lack records", flag)
				j.wantReport(upsertingAt(0), "")
			}
		})
	}
}

func TestALossNoteWithTheTimeOfItsCursor(t *testing.T) {
	golden, err := os.ReadFile("testdata/loss-1-caught-up.json")
	if err != nil {
		t.Fatal(err)
	}
	caughtUp := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	want := lossNote{lossNoteVersion, "postgres", "out", 2, history{CaughtUp: caughtUp}}
	var got lossNote
	if err := json.Unmarshal(golden, &got); err != nil || got != want {
		t.Errorf("read %+v: %v", got, err)
	}
}
