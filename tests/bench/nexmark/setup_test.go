//go:build bench

package nexmark

import (
	"cmp"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/nexmark"
)

// setup holds the variables that apply to all systems. Only results of one setup are compared.
type setup struct {
	events, disorder, parallelism uint64
	compression                   string
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func readSetup(t *testing.T) setup {
	s := setup{
		events: testrun.Number(t, "EVENTS", 1_000_000), disorder: testrun.Number(t, "DISORDER_MS", 0),
		parallelism: testrun.Number(t, "PARALLELISM", 1), compression: cmp.Or(os.Getenv("COMPRESSION"), "none"),
	}
	if _, ok := codecs[s.compression]; !ok {
		t.Fatalf("COMPRESSION: unknown codec %q; use none, gzip, snappy, lz4 or zstd", s.compression)
	}
	if s.disorder > nexmark.MaxDisorder {
		t.Fatalf("DISORDER_MS: %d would make records late; use at most %d", s.disorder, nexmark.MaxDisorder)
	}
	if s.parallelism < 1 || s.parallelism > partitions {
		t.Fatalf("PARALLELISM: use 1 to %d, which is the number of partitions", partitions)
	}
	return s
}

// name returns the name of the result files. It omits the variables that have their default.
func (s setup) name() string {
	name := fmt.Sprint("nexmark-", s.events)
	if s.disorder > 0 {
		name += fmt.Sprint("-disorder", s.disorder)
	}
	if s.compression != "none" {
		name += "-" + s.compression
	}
	if s.parallelism > 1 {
		name += fmt.Sprint("-p", s.parallelism)
	}
	return name
}
