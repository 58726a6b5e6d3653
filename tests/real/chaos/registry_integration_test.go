//go:build integration

package chaos

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

// TestARegistryOutageOnlyCausesLag takes the registry down for longer than the transaction timeout,
// while records of a schema arrive that the job does not know. OUTAGE sets the number of seconds.
func TestARegistryOutageOnlyCausesLag(t *testing.T) {
	t.Parallel()
	job := newScenario(t, "registry", 0)
	job.patience = kafkatest.Patience
	registry, err := embedded.StartRegistry()
	job.must(err)
	defer registry.Close()
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	client, err := sr.NewClient(sr.URLs(registry.URL()), sr.HTTPClient(web))
	job.must(err)
	job.createTopics(2, "in", "out", "dead")

	const accounts, round = 5, 500
	register := func(more string) (produce func()) {
		text := `{"type":"record","name":"Payment","fields":[{"name":"account","type":"long"},{"name":"cents",` +
			`"type":"long"}` + more + `]}`
		s, err := client.CreateSchema(t.Context(), job.topic("in-value"), sr.Schema{Schema: text})
		job.must(err)
		return func() {
			records := make([]kafkatest.Record, round)
			for i := range records {
				records[i].Partition = int32(i % 2)
				records[i].Value, err = avro.MustParse(text).AppendEncode(binary.BigEndian.AppendUint32([]byte{0},
					uint32(s.ID)), map[string]any{"account": i % accounts, "cents": 3})
				job.must(err)
			}
			job.produce("in", records...)
		}
	}
	first := register("")
	job.start(1, []string{"REGISTRY=" + registry.URL()}, "registry.yaml")
	await := func(what string, ok func(jobstatus.Status) bool) (s jobstatus.Status) {
		t.Helper()
		job.kafka.Until(what, func(ctx context.Context) (err error) {
			s, err = admin.Fetch(ctx, web, job.addresses[0])
			if err == nil && !ok(s) {
				err = fmt.Errorf("the job is %s (%s), with the warnings %q", s.State, s.Reason, s.Warnings)
			}
			return err
		})
		return s
	}
	results := func(n int) (out []kafkatest.Record) {
		t.Helper()
		job.until(fmt.Sprint(n, " results"), func() error {
			out = job.committed("out")
			if len(out) != n {
				return fmt.Errorf("there are %d", len(out))
			}
			return nil
		})
		return out
	}
	namesRegistry := func(s jobstatus.Status) bool {
		return strings.Contains(fmt.Sprint(s.Reason, s.Warnings), registry.URL())
	}
	first()
	results(round)

	second := register(`,{"name":"note","type":"string","default":""}`)
	registry.SetAvailable(false)
	second()
	before := await("a warning about the registry", namesRegistry)
	t.Log(before.Warnings)
	end := time.Now().Add(time.Duration(testrun.Number(t, "OUTAGE", 11)) * time.Second)
	time.Sleep(time.Until(end)) // the outage
	after := await("a checkpoint during the outage", func(s jobstatus.Status) bool {
		return namesRegistry(s) && s.Checkpoints.Committed != nil && s.Checkpoints.Committed.Time.After(end)
	})
	results(round)
	registry.SetAvailable(true)
	results(2 * round)
	if s := await("the end of the warning", func(s jobstatus.Status) bool { return !namesRegistry(s) }); s.Attempt !=
		before.Attempt || after.Attempt != before.Attempt {
		t.Errorf("the outage caused a restart: %+v", s.Failures)
	}

	registry.SetAvailable(false)
	first()
	programs.Restart(t, job.instances[0])
	t.Log(await("a start that waits", func(s jobstatus.Status) bool {
		return s.State == jobstatus.Starting && namesRegistry(s)
	}).Reason)
	registry.SetAvailable(true)
	out := results(3 * round)
	s, err := client.SchemaByID(t.Context(), int(binary.BigEndian.Uint32(out[0].Value[1:])))
	job.must(err)
	written, counts := avro.MustParse(s.Schema), map[string]int64{}
	for _, r := range out {
		var got map[string]any
		_, err := written.Decode(r.Value[5:], &got)
		job.must(err)
		counts[string(r.Key)]++
		if got["n"] != counts[string(r.Key)] || got["cents"] != 3*counts[string(r.Key)] {
			t.Fatalf("result %d of account %s is %v", counts[string(r.Key)], r.Key, got)
		}
	}
	if dead := job.committed("dead"); len(dead) > 0 {
		t.Errorf("there are %d dead letters", len(dead))
	}
}
