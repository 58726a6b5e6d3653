package stage

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

func TestLaterChangesWaitForTheScanOfARecomputedTable(t *testing.T) {
	built, err := NewRows(&verb.Context{
		Groups: 1, Owns: func(record.KeyGroup) bool { return true }, Group: func(*record.Record) record.KeyGroup { return 0 },
		Table:     func(string) (verb.Table, error) { return memstate.NewTable(), nil },
		Validator: func() *step.Validator { return nil }, Now: time.Now, Sources: []string{"s"}, Timed: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	in := record.Batch{Records: []record.Record{
		{Key: []byte("k"), Value: []byte("stored"), Stamp: &record.Stamp{Due: record.Beginning}},
		{Key: []byte("k"), Value: []byte("later"), Timestamp: 5},
	}}
	var out record.Batch
	o := built.(*rowsOperator)
	err = errors.Join(o.StartBackfill(true, &out), o.Process(&in))
	for p := (verb.Progress{More: true}); p.More && err == nil; {
		p, err = o.Advance(record.Watermark{Time: 10}, &out)
	}
	var got string
	for _, r := range out.Records {
		before, after, _ := change.Rows(r.Value)
		got += fmt.Sprintf("[%s>%s]", before, after)
	}
	if want := "[>stored][stored>later]"; err != nil || got != want {
		t.Errorf("got the changes %s and %v, want %s", got, err, want)
	}
}
