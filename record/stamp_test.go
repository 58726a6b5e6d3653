package record

import (
	"strconv"
	"testing"
)

func TestAKeptStampOutlivesTheBatchThatLentIt(t *testing.T) {
	var lender, keeper Batch
	var origins [][]byte
	for i := range 40 {
		origins = append(origins, []byte(strconv.Itoa(i)))
		lender.Records = append(lender.Records, Record{Stamp: lender.LendStamp(int64(i), origins[i])})
	}
	lender.Clone().Reset()
	keeper.KeepAll(lender.Records)
	lender.Reset()
	for i, r := range keeper.Records {
		if clear(origins[i]); r.Due() != int64(i) || r.Stamp.Origin != strconv.Itoa(i) {
			t.Fatalf("record %d has the stamp %+v", i, r.Stamp)
		}
	}
	lasting := &Stamp{Due: 1}
	if keeper.Keep(&Record{Stamp: lasting}); keeper.Records[40].Stamp != lasting {
		t.Error("Keep has replaced a stamp that is not lent")
	}
}
