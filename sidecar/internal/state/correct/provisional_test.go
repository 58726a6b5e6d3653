package correct

import (
	"testing"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

func TestAProvisionalTombstoneIsCorrectedToAPlainOne(t *testing.T) {
	out := new(topic)
	out.Topic = "out"
	have := deletion.Provisional(record.Record{}, out.Topic)

	want, err := decodeRow(out.rowOf(&have))
	if err != nil || len(want.Headers) > 0 || out.fingerprintOf(&want) == out.fingerprintOf(&have) {
		t.Errorf("the correction is %+v, or is not written: %v", want, err)
	}
}
