package ahead

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestOnlyUnsteadyColumnsAreLeftOut(t *testing.T) {
	topic := unsteadyTopic{
		Unsteady: topology.Unsteady{Columns: []string{"b"}}, use: topology.TopicUse{Timestamp: true},
		decoder: decode.SchemasOf(nil, nil).NewDecoder(),
	}
	digest := func(value string, timestamp int64) []byte {
		digest, err := topic.digestOf(t.Context(), &record.Record{Value: []byte(value), Timestamp: timestamp})
		if err != nil {
			t.Fatal(err)
		}
		return digest
	}

	const row = `{"a":{"b":1},"b":2}`
	for value, isEqual := range map[string]bool{
		`{"a":{"b":1},"b":3}`: true, `{"a":{"b":1}}`: true,
		`{"a":{"b":2},"b":2}`: false, `{"b":2}`: false, `{"a":{"b":1},"b":2,"c":0}`: false, `2`: false, ``: false,
	} {
		if bytes.Equal(digest(value, 1), digest(row, 1)) != isEqual {
			t.Errorf("%s and %s: want equal = %t", value, row, isEqual)
		}
	}
	if bytes.Equal(digest(row, 1), digest(row, 2)) {
		t.Error("a timestamp that the sink sets does not count")
	}
}
