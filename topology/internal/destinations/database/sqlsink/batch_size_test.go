package sqlsink

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

func TestRejectedRecordsCountTowardsTheSizeOfABatch(t *testing.T) {
	to := tableOf(&sqltable.Spec{Rejects: sqltable.Name{Table: "rejects"}}, "text")
	large := bytes.Repeat([]byte("x"), maxBatchBytes/2)
	for _, r := range []record.Record{{Value: large}, {Key: large, Value: []byte("x")}} {
		var b batch
		if err := b.fill(to, []record.Record{r, r, r}); err != nil || len(b.rejected) != 2 {
			t.Errorf("rejected %d records, %v", len(b.rejected), err)
		}
	}
}
