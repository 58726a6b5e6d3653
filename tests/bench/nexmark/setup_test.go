//go:build bench

package nexmark

import (
	"cmp"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// setup adds the variables that only this benchmark has.
type setup struct {
	driver.Setup
	disorder    uint64
	compression string
	// defaults is true if the SQL jobs run without mini-batches and other settings of the optimizers.
	defaults bool
}

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func readSetup(t *testing.T) setup {
	s := setup{
		Setup: driver.ReadSetup(t), disorder: testrun.Number(t, "DISORDER_MS", 0),
		compression: cmp.Or(os.Getenv("COMPRESSION"), "none"), defaults: testrun.Number(t, "DEFAULTS", 0) > 0,
	}
	if _, ok := codecs[s.compression]; !ok {
		t.Fatalf("COMPRESSION: unknown codec %q; use none, gzip, snappy, lz4 or zstd", s.compression)
	}
	if s.disorder > nexmark.MaxDisorder {
		t.Fatalf("DISORDER_MS: %d would make records late; use at most %d", s.disorder, nexmark.MaxDisorder)
	}
	return s
}

// name returns the name of the result files. It omits the variables that have their default.
func (s setup) name() string {
	name := fmt.Sprint("nexmark-", s.Events)
	if s.disorder > 0 {
		name += fmt.Sprint("-disorder", s.disorder)
	}
	if s.compression != "none" {
		name += "-" + s.compression
	}
	if s.defaults {
		name += "-defaults"
	}
	return name + s.Suffix()
}
