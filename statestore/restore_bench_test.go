package statestore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/storetest"
)

// BenchmarkRestart opens a store of 50 MB in the directory of its last run, or in an empty one.
func BenchmarkRestart(b *testing.B) {
	for _, c := range []struct {
		name       string
		deltaBytes int64
		elsewhere  bool
	}{{"deltas", 1 << 30, false}, {"base", 20 << 20, false}, {"elsewhere", 1 << 30, true}} {
		b.Run(c.name, func(b *testing.B) {
			o, files := onDisk(b), new(storetest.Files)
			o.CacheBytes, o.DeltaBytes = 256<<20, c.deltaBytes
			s := open(b, o, files)
			var h record.StateHandle
			var err error
			for n := range 10 {
				for k := range 5000 {
					s.put(b, fmt.Sprintf("key-%d", n*5000+k), strings.Repeat("v", 1000))
				}
				if h, err = s.checkpoint(); err != nil {
					b.Fatal(err)
				}
			}
			s.close(b)
			b.ReportAllocs()
			b.SetBytes(50 << 20)
			for i := 0; b.Loop(); i++ {
				o.Run = fmt.Sprintf("run-%d", i+2)
				if c.elsewhere {
					o.Dir = onDisk(b).Dir
				}
				open(b, o, files, h).close(b)
			}
		})
	}
}
