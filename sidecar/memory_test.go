package sidecar

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
)

const boundPipeline = `version: 1
job: bound
parallelism: 2
memory: {limit: 1GiB}
sources: {in: {topic: a}}
operators: {count: {from: in, key: key, aggregate: {n: count()}}}
sinks: {out: {from: count, topic: b}}
`

// TestTheLimitOfMemoryReachesTheCache and the status.
func TestTheLimitOfMemoryReachesTheCache(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(boundPipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := FromConfig(c, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if s.Memory != 1<<30 || s.State.Cache != int64(c.CacheWithin(1<<30)) || s.State.Cache <= 256<<20 {
		t.Errorf("limit %d, cache %d", s.Memory, s.State.Cache)
	}
	status := New(s).Own()
	if m := status.Memory; m.LimitBytes != 1<<30 || m.Bytes < 1<<20 {
		t.Errorf("the status says %+v", m)
	}
}

func TestATightLimitLowersTheDefaultBuffers(t *testing.T) {
	pipeline := strings.Replace(boundPipeline, "1GiB", "152MiB", 1)
	c, err := config.Parse("p.yaml", []byte(pipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := FromConfig(c, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if s.State.Cache < 8<<20 || s.Buffers.Exchange >= int(c.Exchange.Buffer) {
		t.Errorf("two stores share %d bytes, and the buffers are %+v", s.State.Cache, s.Buffers)
	}
}
