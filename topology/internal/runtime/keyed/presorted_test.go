package keyed

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
)

// presortedBench emits the offset of each record, and whether the record ends its step.
func presortedBench(t *testing.T) *bench {
	b := &bench{t: t, opts: Options{Ordered: true}, timed: true, handler: funcs{
		record: func(c *Call, r *record.Record) error {
			last, err := c.LastOfStep()
			c.Pass(fmt.Append(nil, r.Offset, last))
			return err
		},
	}}
	b.restart()
	b.op.ctx.Presorted = true
	return b
}

// sendBatch sends records with ascending offsets. A negative time stands for a record without a key.
func (b *bench) sendBatch(offset int64, times ...int64) {
	var batch record.Batch
	for i, at := range times {
		r := record.Record{Key: []byte("k"), Timestamp: at, Offset: offset + int64(i)}
		if at < 0 {
			r.Key, r.Timestamp = nil, -at
		}
		batch.Records = append(batch.Records, r)
	}
	b.must(b.op.Process(&batch))
	b.collect(&batch)
}

func TestPresortedRecordsDoNotWaitForTheWatermark(t *testing.T) {
	b := presortedBench(t)
	b.advance(record.Watermark{Time: 1})
	b.sendBatch(0, 10, 10, 20, 20)
	b.expect("0 false@10", "1 true@10", "2 false@20")
	b.sendBatch(4, 20, 30, 40, -40, 40)
	b.expect("3 false@20", "4 true@20", "5 true@30")
	b.advance(record.Watermark{Time: 41})
	b.expect("6 false@40", "8 true@40")
}

func TestPresortedRecordsDoNotOvertakeRestoredOnes(t *testing.T) {
	b := presortedBench(t)
	b.sendBatch(0, 30, 10, 20) // before the first watermark, as in-flight records are
	b.expect()
	b.restart()
	b.op.ctx.Presorted = true
	b.advance(record.Watermark{Time: 1})
	b.sendBatch(3, 20, 25, 40, 50)
	b.expect("1 true@10", "2 false@20", "3 true@20", "4 true@25", "0 true@30", "5 true@40")
}

func TestAPassedRunHasTheResultsAndStampsOfSingleRecords(t *testing.T) {
	var results [2]string
	for i, fast := range []bool{false, true} {
		b := &bench{t: t, opts: Options{Ordered: true, Passes: fast}, timed: true, handler: funcs{record: pass}}
		b.restart()
		b.op.ctx.Presorted, b.op.ctx.LendsStamps = true, fast
		b.sendBatch(100, 5) // waits in the queue
		b.advance(record.Watermark{Time: 1})
		var batch record.Batch
		for at := range int64(16) {
			batch.Records = append(batch.Records, record.Record{Key: []byte{byte(at % 2)}, Timestamp: at + 1, Offset: at})
		}
		batch.Records[10].Key = nil
		b.must(b.op.Process(&batch))
		for _, r := range batch.Records {
			results[i] += fmt.Sprintf("%d %x\n", r.Due(), r.Stamp.Origin)
		}
		results[i] += fmt.Sprint(b.rejected)
	}
	if results[0] != results[1] {
		t.Errorf("got\n%s\nwant\n%s", results[1], results[0])
	}
}
