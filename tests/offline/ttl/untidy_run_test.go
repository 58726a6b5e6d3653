package ttl

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/untidy"
	"github.com/weirstream/weir/topology"
)

// patience is how many minutes the result of a record may take in a running job.
const patience = 20

// checkpointMinutes is the interval of checkpoints, which take most of the time of a run.
const checkpointMinutes = 10

// outcome is what went wrong in a run.
type outcome struct {
	untidy.Errors
	// Held counts the rows that took longer than patience.
	Held int
}

// outage is a range of minutes, without its end, in which the job does not run.
type outage struct{ from, to int }

// untidyRun feeds one job minute by minute.
type untidyRun struct {
	t       *testing.T
	job     *offline.Job
	random  *rand.Rand
	query   untidy.Query
	records []untidy.Record
	// sent and read count the records in Kafka, and the results that the run has looked at.
	sent, read int
	// open has the first record of each open transaction.
	open []untidy.Record
	// rows has the results by their keys, or by their offsets in a stream.
	rows map[any]untidy.Row
	held int
}

func (r *untidyRun) run(graph *topology.Graph, down outage) outcome {
	var err error
	r.rows = map[any]untidy.Row{}
	r.job, err = offline.Start(offline.Options{
		Graph: graph, Start: start, Partitions: untidy.Partitions(r.records), Groups: 4, ReadAhead: 4 << 20,
		Subtasks: 1 + r.random.IntN(3), Unaligned: r.random.IntN(3) == 0, Random: r.random,
	})
	must(r.t, err)

	end := max(r.records[len(r.records)-1].Committed, down.to) + patience
	for minute := r.records[0].Sent; minute <= end; minute++ {
		r.job.SetClock(untidy.At(start, minute))
		if minute < down.from || minute > down.to { // otherwise the job takes the jump for a pause
			must(r.t, r.job.Settle(r.t.Context()))
		}
		r.produce(minute)
		if minute >= down.from && minute < down.to {
			continue
		}
		if minute == down.to {
			r.resume()
		}
		r.work()
		if (end-minute)%checkpointMinutes == 0 {
			r.collect(minute, down)
		}
	}
	return outcome{r.query.Judge(r.records, slices.Collect(maps.Values(r.rows))), r.held}
}

// produce sends and commits the records of a minute.
func (r *untidyRun) produce(minute int) {
	for ; r.sent < len(r.records) && r.records[r.sent].Sent <= minute; r.sent++ {
		next := r.records[r.sent]
		key, value := next.Encode(start)
		r.beginTransaction(next)
		_, err := r.job.Append(next.Topic, record.Record{
			Key: key, Value: value, Partition: int32(next.Partition), Timestamp: untidy.At(start, next.Timestamp).UnixMilli(),
		})
		must(r.t, err)
	}

	isCommitted := func(sent untidy.Record) bool { return sent.Committed <= minute }
	for _, sent := range r.open {
		if isCommitted(sent) {
			r.job.OpenTransaction(sent.Topic, int32(sent.Partition), false)
		}
	}
	r.open = slices.DeleteFunc(r.open, isCommitted)
}

// beginTransaction gives a record that is committed later a transaction, unless one is open.
func (r *untidyRun) beginTransaction(next untidy.Record) {
	precedes := func(first untidy.Record) bool { return first.Topic == next.Topic && first.Partition == next.Partition }
	if next.Committed > next.Sent && !slices.ContainsFunc(r.open, precedes) {
		r.job.OpenTransaction(next.Topic, int32(next.Partition), true)
		r.open = append(r.open, next)
	}
}

// resume starts the job after an outage. It may crash once more in the middle of its backlog.
func (r *untidyRun) resume() {
	o := r.job.Options()
	must(r.t, r.job.Restart(o))
	if r.random.IntN(2) == 0 {
		must(r.t, r.job.Step(r.t.Context(), r.random.IntN(60)))
		must(r.t, r.job.Checkpoint(r.t.Context()))
		o.Subtasks = 1 + r.random.IntN(3)
		must(r.t, r.job.Restart(o))
	}
}

// work runs the job for the rest of a minute.
func (r *untidyRun) work() {
	for range 3 {
		must(r.t, r.job.Settle(r.t.Context()))
		r.job.Wait(15 * time.Second)
	}
}

// collect commits and reads the new results.
func (r *untidyRun) collect(minute int, down outage) {
	must(r.t, r.job.Commit(r.t.Context()))
	for results := r.job.Output(untidy.Result); r.read < len(results); r.read++ {
		result := results[r.read]
		var key any = r.read
		if r.query == untidy.Count || r.query == untidy.Enrich {
			key = string(result.Key)
		}
		if result.Value == nil {
			delete(r.rows, key)
			continue
		}

		var row untidy.Row
		must(r.t, json.Unmarshal(result.Value, &row))
		r.rows[key] = row
		if down.uptime(r.query.Due(r.records, row), minute) > patience {
			r.t.Logf("%+v of minute %d is committed in minute %d", row, r.query.Due(r.records, row), minute)
			r.held++
		}
	}
}

// uptime returns for how long the job has run between two minutes.
func (o outage) uptime(from, to int) int { return to - from - max(min(to, o.to)-max(from, o.from), 0) }
