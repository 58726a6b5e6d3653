//go:build integration

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

// chainJob is instances of call.yaml, each with a service of its own.
type chainJob struct {
	*scenario
	services []*instance.Instance
	// serviceAt has the HTTP address of each service.
	serviceAt []string
}

const chainPartitions, chainKeys = 6, 200

func startChainJob(t *testing.T, instances int, transactionTimeout, callTimeout time.Duration) *chainJob {
	j := &chainJob{scenario: newScenario(t, "chain", 29)}
	j.createTopics(chainPartitions, "events", "links")
	j.createTopics(1, "dead")

	var envs [][]string
	for range instances {
		envs = append(envs, []string{
			"SERVICE=" + j.startService(),
			"TRANSACTION_TIMEOUT=" + transactionTimeout.String(), "CALL_TIMEOUT=" + callTimeout.String(),
		})
	}
	j.startEach(envs, "call.yaml")
	return j
}

// startService returns the address of a further service.
func (j *chainJob) startService() string {
	address := ports.Free(j.t)
	service := programs.Start(j.t, "the service at "+address, nil, programs.Build(j.t, "tests/cmd/chainservice"), address)
	j.services, j.serviceAt = append(j.services, service), append(j.serviceAt, address)
	return address
}

// feed writes n records, of which the one with the index poison makes the service fail.
func (j *chainJob) feed(n, poison int) {
	records := make([]kafkatest.Record, n)
	for i := range records {
		key := j.random.IntN(chainKeys)
		records[i] = kafkatest.Record{
			Partition: int32(key % chainPartitions), Key: fmt.Append(nil, "k", key), Value: []byte("1"), Time: time.Now(),
		}
		if i == poison {
			records[i].Value = []byte(`"poison"`)
		}
	}
	j.produce("events", records...)
}

// inject feeds the job until a fault has met a call to a service, and returns the index of that service.
func (j *chainJob) inject(kind string) (i int) {
	j.until("a call that meets the fault "+kind, func() error {
		i = j.random.IntN(len(j.services))
		url, met := j.serviceAt[i]+"/fault/"+kind, make(chan error, 1)
		go func() { met <- j.request(http.MethodPost, url, 500*time.Millisecond, nil) }()
		for {
			j.feed(40, -1)
			select {
			case err := <-met:
				return err
			case <-time.After(50 * time.Millisecond): // the pace of the input
			}
		}
	})
	return i
}

func (j *chainJob) request(method, url string, timeout time.Duration, reply any) error {
	ctx, cancel := context.WithTimeout(j.t.Context(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	if reply == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(reply)
}

// committedAfter returns the status of the first instance once it has committed after a time.
func (j *chainJob) committedAfter(after time.Time) (s jobstatus.Status) {
	j.t.Helper()
	j.until("a commit", func() error {
		err := j.request(http.MethodGet, j.addresses[0]+"/api/v1/job", recovery, &s)
		if err != nil || s.Checkpoints.Committed == nil || !s.Checkpoints.Committed.Time.After(after) {
			return errors.Join(fmt.Errorf("there is none after %v: %s", after, s.Reason), err)
		}
		return nil
	})
	return s
}

type chainLink struct{ ID, Previous, Token, Fired, Armed string }

// judge waits until each input record has exactly one result or dead letter, and each timer has fired
// exactly once. The results of a key must form one chain in the order of its input, and its committed
// state must be the last link. judge returns the dead letters.
func (j *chainJob) judge() (dead []kafkatest.Record) {
	input := j.committed("events")
	last := map[string]chainLink{}
	j.until("the results", func() error {
		// The results come first. Otherwise they could be past a record whose dead letter was not yet read.
		links := j.committed("links")
		dead = j.committed("dead")
		rejected := j.rejected(dead)
		want, timers := j.idsWithout(input, rejected), 0
		clear(last)
		for _, r := range links {
			var l chainLink
			j.must(json.Unmarshal(r.Value, &l))
			key, before := string(r.Key), last[string(r.Key)]
			last[key] = l
			if l.Previous != before.Token || l.Fired != "" && l.Fired != before.Armed {
				j.t.Fatalf("key %s has %+v after %+v", key, l, before)
			}
			if l.Fired != "" {
				timers++
				continue
			}
			if len(want[key]) == 0 || want[key][0] != l.ID {
				// The commit marker of a dead letter can arrive after that of the results.
				next := want[key][:min(1, len(want[key]))]
				return fmt.Errorf("key %s has a result for %s instead of %v", key, l.ID, next)
			}
			want[key] = want[key][1:]
		}
		for key, ids := range want {
			if armed := last[key].Armed; len(ids) > 0 || armed != "" && !rejected[armed] {
				return fmt.Errorf("key %s lacks the results of %d records, or of the timer %q", key, len(ids), last[key].Armed)
			}
		}
		j.t.Logf("%d records, %d timers, %d dead letters", len(input), timers, len(dead))
		return nil
	})
	j.judgeState(last)
	return dead
}

// rejected returns the IDs of the records and the names of the timers that have a dead letter. Three
// faults in a row may meet an event that is alone in its call.
func (j *chainJob) rejected(dead []kafkatest.Record) map[string]bool {
	rejected := map[string]bool{}
	for _, r := range dead {
		headers := map[string]string{}
		for _, h := range r.Headers {
			headers[string(h.Key)] = string(h.Value)
		}
		var id string
		if _, err := fmt.Sscanf(headers["weir.error"], "timer %q", &id); err != nil {
			id = headers["weir.topic"] + "/" + headers["weir.partition"] + "/" + headers["weir.offset"]
		}
		if rejected[id] {
			j.t.Fatalf("%s has two dead letters", id)
		}
		rejected[id] = true
	}
	return rejected
}

// idsWithout returns the IDs of each key's records that are not rejected.
func (j *chainJob) idsWithout(input []kafkatest.Record, rejected map[string]bool) map[string][]string {
	ids := map[string][]string{}
	for _, r := range input {
		if id := fmt.Sprintf("%s-events/%d/%d", j.name, r.Partition, r.Offset); !rejected[id] {
			ids[string(r.Key)] = append(ids[string(r.Key)], id)
		}
	}
	return ids
}

func (j *chainJob) judgeState(last map[string]chainLink) {
	for key, want := range last {
		j.until("the state", func() error {
			var got struct{ Value struct{ State chainLink } }
			if err := j.request(http.MethodGet, j.addresses[j.random.IntN(len(j.addresses))]+"/api/v1/state/chain/"+key,
				recovery, &got); err != nil || got.Value.State != want {
				return errors.Join(fmt.Errorf("key %s has %+v, and its last result is %+v", key, got.Value.State, want), err)
			}
			return nil
		})
	}
}

// TestCallsCountExactlyOnce injects faults into calls of a handler that is not deterministic. Each
// kill happens while a call is in flight.
func TestCallsCountExactlyOnce(t *testing.T) {
	t.Parallel()
	j := startChainJob(t, 3, time.Minute, 2*time.Second)
	kinds := []string{
		"kill weir", "kill service", "slow", "hang", "truncate", "count", "garbage", "endless", "error", "reset",
	}
	faults := slices.Repeat(kinds, int(testrun.Number(t, "CALL_FAULTS", 100))/len(kinds))
	j.random.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
	for _, kind := range faults {
		victims := map[string][]*instance.Instance{"kill weir": j.instances, "kill service": j.services}[kind]
		if victims == nil {
			j.inject(kind)
			continue
		}
		i := j.inject("slow")
		if kind == "kill weir" { // at times after the barrier has stored the unanswered records
			<-time.After(time.Duration(j.random.IntN(3)) * 700 * time.Millisecond)
		}
		programs.Restart(t, victims[i])
	}
	t.Logf("%d faults", len(faults))
	j.judge()
}

// TestAServiceOutageOnlyCausesLag stops the service for longer than the transaction timeout. One record
// among the 100,000 that arrive meanwhile is poison. The job has one instance, so that an election
// cannot restart it.
func TestAServiceOutageOnlyCausesLag(t *testing.T) {
	t.Parallel()
	const transactionTimeout = 15 * time.Second
	j := startChainJob(t, 1, transactionTimeout, recovery)
	j.feed(1000, -1)
	j.judge()
	before := j.committedAfter(time.Time{})
	j.must(j.services[0].Kill())
	down := time.Now()
	j.feed(100_000, 54_321)
	j.committedAfter(down.Add(transactionTimeout + 2*time.Second))
	j.must(j.services[0].Start())
	if dead := j.judge(); len(dead) != 1 || string(dead[0].Value) != `"poison"` {
		t.Errorf("%d dead letters, want the poison record alone", len(dead))
	}
	if after := j.committedAfter(time.Time{}); after.Attempt != before.Attempt {
		t.Errorf("the job has restarted: attempt %d before the outage, %d after it", before.Attempt, after.Attempt)
	}
}

// TestAStopDuringAnOutageLosesNothing stops a job whose service is down, and starts it with
// the address of another service.
func TestAStopDuringAnOutageLosesNothing(t *testing.T) {
	t.Parallel()
	j := startChainJob(t, 1, time.Minute, recovery)
	j.feed(1000, -1)
	j.judge()
	j.must(j.services[0].Kill())
	j.feed(20_000, -1)
	j.committedAfter(j.committedAfter(time.Now().Add(time.Second)).Time)
	j.must(j.instances[0].Stop(recovery))
	j.must(j.instances[0].Start("SERVICE=" + j.startService()))
	if dead := j.judge(); len(dead) > 0 {
		t.Errorf("%d dead letters", len(dead))
	}
}
