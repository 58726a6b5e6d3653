package oracle

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// The key k is a day behind the other one, and has three records per TTL. Each follows a restart.
func TestATTLKeepsAnActiveKeyFarBehindTheOthers(t *testing.T) {
	for _, operator := range []string{"process: f", "aggregate: {n: count()}"} {
		pipeline := processPipeline("format: json", "key: key, ttl: 1h, "+operator)
		job := processStart(t, pipeline, weir.WithFunc("f", processCount))
		send := func(key string, age time.Duration) {
			r := record.Record{Key: []byte(key), Value: []byte("{}"), Timestamp: job.Now().Add(-age).UnixMilli()}
			_, err := job.Append("a", r)
			must(t, err)
			must(t, job.Commit(t.Context()))
		}

		for range 9 {
			for range 2 {
				job.Wait(10 * time.Minute)
				send("other", 0)
			}
			must(t, job.Restart(job.Options()))
			send("k", 24*time.Hour)
		}

		if counts := output(t, job, "out")["k"]; !strings.Contains(counts[len(counts)-1], "9") {
			t.Errorf("%s counts %v, want 1 to 9", operator, counts)
		}
	}
}

// entriesOfKeys counts the entries of an operator without the summaries of its queue, of which each
// key group has at most one.
func entriesOfKeys(job *offline.Job, operator string) (count int) {
	for _, e := range job.State()[operator] {
		if e.Table != "queue" || string(e.Key) != "s" {
			count++
		}
	}
	return count
}
