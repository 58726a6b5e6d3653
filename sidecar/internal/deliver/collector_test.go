package deliver

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
)

// choppySource returns the records 0 to end in random pieces, with pauses.
type choppySource struct {
	random    *rand.Rand
	to        *collector
	starts    []int64
	next, end int64
}

func (l *choppySource) Poll() *record.Batch {
	if l.next == l.end || l.random.IntN(3) == 0 {
		return nil
	}

	b := &record.Batch{Next: min(l.end, l.next+1+l.random.Int64N(20))}
	for ; l.next < b.Next; l.next++ {
		if slices.Contains(l.starts, l.next) {
			l.to.noteStart(l.next)
		}
		b.Records = append(b.Records, record.Record{Offset: l.next})
	}
	return b
}

func (*choppySource) Release(*record.Batch) {}

func (l *choppySource) End(record.SourcePartition) (int64, bool) { return l.end, true }

func TestWritesDivideOnlyTransactionsThatDoNotFit(t *testing.T) {
	const limit = 10
	for seed := range uint64(200) {
		c := &collector{maxRecords: limit, maxBytes: 1 << 20, whole: true}
		l := &choppySource{random: rand.New(rand.NewPCG(seed, 0)), to: c}
		for range 20 {
			l.starts = append(l.starts, l.end)
			l.end += 1 + l.random.Int64N(limit+5)
		}
		bounds := append(slices.Clone(l.starts), l.end)

		var at record.Position
		for range 1000 {
			b, _ := c.take(l, at)
			if len(b.Records) > 0 && !b.Unfinished && !slices.Contains(bounds, b.Next.Offset) {
				t.Fatalf("seed %d: a finished batch ends at %d, inside one of %v", seed, b.Next.Offset, bounds)
			}
			for rest := b; len(rest.Records) > 0; {
				if first := rest.Records[0].Offset; first != at.Offset {
					t.Fatalf("seed %d: got the offset %d, want %d", seed, first, at.Offset)
				}

				n := rest.Whole(min(limit, len(rest.Records)))
				at = rest.After(n)
				rest.Records = rest.Records[n:]
				if i, found := slices.BinarySearch(bounds, at.Offset); !found && bounds[i]-bounds[i-1] <= limit {
					t.Fatalf("seed %d: a write ends at %d, inside one of %v", seed, at.Offset, bounds)
				}
			}
			c.drop(b)
		}
		if at.Offset != l.end {
			t.Fatalf("seed %d: %d of %d records were written", seed, at.Offset, l.end)
		}
	}
}
