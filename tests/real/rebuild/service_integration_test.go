//go:build integration

package rebuild

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

const (
	orderIDs, viewCustomers = 2000, 30
	// A round has fewer writes once there have been enough reads.
	largeRound, smallRound = 450, 12
	readPause              = 100 * time.Millisecond
)

// service writes orders, and reads the views of viewScript as the service beside a job would.
type service struct {
	*cluster
	stopWriting, stop func()
	// sent has the changes in each partition. It belongs to the writer until that has stopped.
	sent [partitions][]change
	// The counters are of complete rounds, reads after writes and notifications, and streams without a reset.
	rounds, fresh, notified, resumed atomic.Int64
	mu                               struct {
		sync.Mutex
		seen map[record.CheckpointID]*sighting
		// followed is the copy of the follower.
		followed totals
	}
}

// change replaces or deletes an order.
type change struct {
	id, customer, amount int
	deletes              bool
}

// sighting is what the replies with one checkpoint have said.
type sighting struct {
	rows totals
	// promised has the offsets before which reads were told that the rows reflect the input.
	promised [partitions]int
}

type viewRow struct{ C, Total, Round int }

// viewReply is a reply, or the data of an event.
type viewReply struct {
	Checkpoint record.CheckpointID
	Incomplete string
	Row        viewRow
	Rows       []viewRow
	Changes    []struct {
		Key [1]int
		Row *viewRow
	}
}

func (r *viewReply) totals() totals {
	rows := totals{}
	for _, row := range r.Rows {
		rows[row.C] += row.Total // a repeated row shows
	}
	return rows
}

func startService(c *cluster) *service {
	s := &service{cluster: c}
	s.mu.seen = map[record.CheckpointID]*sighting{}
	server := httptest.NewServer(http.HandlerFunc(s.readAfterNotification))
	c.t.Cleanup(server.Close)
	c.t.Setenv("SERVICE_URL", server.URL)

	ctx, cancel := context.WithCancel(c.t.Context())
	writing, endRounds := context.WithCancel(ctx)
	var running sync.WaitGroup
	var written atomic.Bool
	running.Go(func() {
		for random := rand.New(rand.NewPCG(1, 2)); writing.Err() == nil; s.rounds.Add(1) {
			s.writeAndRead(ctx, random)
		}
		written.Store(true)
	})
	running.Go(func() { s.follow(ctx) })
	for i := range c.members {
		running.Go(func() { s.poll(ctx, i) })
	}

	s.stopWriting = func() {
		endRounds()
		s.await("the last round", written.Load)
	}
	s.stop = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(s.stop)
	return s
}

func (s *service) await(what string, holds func() bool) {
	s.t.Helper()
	programs.Until(s.t, what, func() error {
		if !holds() {
			return errors.New("the service is still waiting")
		}
		return nil
	})
}

// awaitRound waits until each instance has shown a write that is made from now on.
func (s *service) awaitRound(after string) {
	s.t.Helper()
	began, current := time.Now(), s.rounds.Load()
	s.await("reads after "+after, func() bool { return s.rounds.Load() > current+1 })
	s.t.Logf("reads after %s took %.1f s", after, time.Since(began).Seconds())
}

func (s *service) awaitCopy(want totals) {
	s.await(fmt.Sprint("the follower's copy of ", want), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return maps.Equal(s.mu.followed, want)
	})
}

// open returns the body of a reply, or nil if the instance is down or asks for patience.
func (s *service) open(ctx context.Context, instance int, path string, header http.Header) io.ReadCloser {
	url := "http://" + s.addresses[instance%len(s.addresses)] + "/api/v1/views/" + path
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil) // the URL is valid
	maps.Copy(request.Header, header)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil
	}
	if response.StatusCode == http.StatusOK {
		return response.Body
	}

	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusServiceUnavailable {
		s.t.Errorf("%s: %s: %s", url, response.Status, text)
	}
	return nil
}

// get returns nil if open does, or if the instance was killed during the reply.
func (s *service) get(ctx context.Context, instance int, path string) (reply *viewReply) {
	body := s.open(ctx, instance, path, nil)
	if body == nil {
		return nil
	}
	defer body.Close()
	if text, err := io.ReadAll(body); err == nil && json.Unmarshal(text, &reply) != nil {
		s.t.Errorf("%s: invalid reply %s", path, text)
	}
	return reply
}

// note records all rows of a checkpoint, which are said to reflect a partition up to an offset.
func (s *service) note(n record.CheckpointID, rows totals, partition, promised int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.seen[n] == nil {
		s.mu.seen[n] = &sighting{rows: rows}
	}
	seen := s.mu.seen[n]
	seen.promised[partition] = max(seen.promised[partition], promised)
	if !maps.Equal(seen.rows, rows) && !s.t.Failed() {
		s.t.Errorf("checkpoint %d had the rows\n%v, and now has\n%v", n, seen.rows, rows)
	}
}

// writeAndRead changes some orders, and then reads the view once for each change. Order 0 counts the rounds.
func (s *service) writeAndRead(ctx context.Context, random *rand.Rand) {
	records := make([]kafkatest.Record, largeRound)
	if s.fresh.Load() >= readsAfterWrites {
		records = records[:smallRound]
	}
	for i := range records {
		var o change
		if i > 0 {
			o = change{1 + random.IntN(orderIDs), random.IntN(viewCustomers), random.IntN(rebuiltLimit), random.IntN(5) == 0}
		}
		p := o.id % partitions
		r := kafkatest.Record{Partition: int32(p), Offset: int64(len(s.sent[p])), Key: fmt.Appendf(nil, `{"id":%d}`, o.id)}
		if !o.deletes {
			r.Value = fmt.Appendf(nil, `{"id":%d,"c":%d,"a":%d,"round":%d}`, o.id, o.customer, o.amount, s.rounds.Load())
		}
		records[i] = r
		s.sent[p] = append(s.sent[p], o)
	}
	s.kafka.Produce(s.job, records...)

	var reading sync.WaitGroup
	for instance := range s.addresses {
		reading.Go(func() {
			for i := instance; i < len(records); i += len(s.addresses) {
				s.readAfter(ctx, instance, records[i])
			}
		})
	}
	reading.Wait()
}

func (s *service) readAfter(ctx context.Context, instance int, r kafkatest.Record) {
	path := fmt.Sprintf("totals?after=orders:%d:%d", r.Partition, r.Offset)
	for err := ctx.Err(); err == nil; err = sleep.For(ctx, readPause) {
		if reply := s.get(ctx, instance, path); reply != nil && reply.Incomplete == "" {
			s.note(reply.Checkpoint, reply.totals(), int(r.Partition), int(r.Offset)+1)
			s.fresh.Add(1)
			return
		}
	}
}

// poll reads one instance through the index, without waiting for anything.
func (s *service) poll(ctx context.Context, instance int) {
	for last := record.CheckpointID(0); sleep.For(ctx, readPause) == nil; {
		reply := s.get(ctx, instance, "totals?total.gte=0")
		if reply == nil {
			continue
		}
		if reply.Checkpoint < last {
			s.t.Errorf("instance %d has gone back from checkpoint %d to %d", instance, last, reply.Checkpoint)
		}
		last = reply.Checkpoint
		s.note(last, reply.totals(), 0, 0)
	}
}

func (s *service) readAfterNotification(_ http.ResponseWriter, r *http.Request) {
	var call struct {
		Checkpoint int
		Keys       []struct{ Events [1]struct{ Value viewRow } }
	}
	if json.NewDecoder(r.Body).Decode(&call) != nil || len(call.Keys) == 0 { // the instance was killed
		return
	}

	told := call.Keys[len(call.Keys)-1].Events[0].Value.Round
	reply := s.get(r.Context(), told, fmt.Sprint("rounds/0?timeout=2s&min_checkpoint=", call.Checkpoint))
	if reply == nil {
		return
	}
	s.notified.Add(1)
	if reply.Row.Round < told || call.Checkpoint == 0 {
		s.t.Errorf("a notification has round %d and checkpoint %d, and the read gives %+v", told, call.Checkpoint, reply)
	}
}

// follower has a copy of the view at a checkpoint, and the token to resume from there.
type follower struct {
	rows       totals
	checkpoint record.CheckpointID
	token      string
}

// follow keeps a copy of the view, and moves to the next instance after a few checkpoints.
func (s *service) follow(ctx context.Context) {
	f := follower{rows: totals{}}
	for instance := 0; sleep.For(ctx, readPause) == nil; instance++ {
		header := http.Header{"Accept": {"text/event-stream"}, "Last-Event-Id": {f.token}}
		if body := s.open(ctx, instance, "totals", header); body != nil {
			s.readEvents(&f, bufio.NewScanner(body))
			body.Close()
		}
	}
}

func (s *service) readEvents(f *follower, lines *bufio.Scanner) {
	rows, fields, resumes := maps.Clone(f.rows), map[string]string{}, true
	for left := 3; left > 0 && lines.Scan(); {
		if name, value, _ := strings.Cut(lines.Text(), ":"); lines.Text() != "" {
			fields[name] = strings.TrimSpace(value)
			continue
		}

		var event viewReply
		if data := fields["data"]; data != "" && json.Unmarshal([]byte(data), &event) != nil {
			s.t.Errorf("invalid event %v", fields)
		}
		for _, c := range event.Changes {
			delete(rows, c.Key[0])
			if c.Row != nil {
				rows[c.Row.C] = c.Row.Total
			}
		}
		switch fields["event"] {
		case "reset":
			rows, resumes = totals{}, false
		case "checkpoint":
			s.advance(f, follower{maps.Clone(rows), event.Checkpoint, fields["id"]})
			left--
			if resumes && left == 0 {
				s.resumed.Add(1)
			}
		}
		clear(fields)
	}
}

func (s *service) advance(f *follower, next follower) {
	if next.checkpoint < f.checkpoint {
		s.t.Errorf("the follower has gone back from checkpoint %d to %d", f.checkpoint, next.checkpoint)
	}
	*f = next
	s.note(f.checkpoint, f.rows, 0, 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.followed = f.rows
}
