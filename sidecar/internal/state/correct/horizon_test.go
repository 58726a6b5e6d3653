package correct

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestAHorizonProtectsEarlierRows(t *testing.T) {
	byKey, byTime := horizon{Time: 100, Column: "d", Last: "2024-03-02 00:00:00Z"}, horizon{Time: 100}
	for _, c := range []struct {
		horizon   horizon
		key       string
		flags     byte
		timestamp int64
		want      bool
	}{
		{byKey, `{"d":"2024-03-02 00:00:00Z"}`, replayed, 200, true},
		{byKey, `{"d":"2024-03-02 00:00:00.5Z"}`, replayed, 50, false},
		{byKey, `{"d":"2024-03-01 00:00:00Z"}`, writtenSince, 0, true},
		{byKey, `{"d":"2024-03-03 00:00:00Z"}`, writtenSince | early, 0, false},
		{byKey, `{"d":"2024-03-02T00:00:00Z"}`, writtenSince, 0, true},
		{byKey, `{"day":"2024-03-03 00:00:00Z"}`, writtenSince, 0, true},
		{byKey, `{"d":null}`, replayed, 100, false},
		{byTime, "7", replayed, 99, true},
		{byTime, "7", replayed | early, 100, false},
		{byTime, "7", writtenSince | early, 0, true},
		{horizon{}, "7", replayed, -1, false},
	} {
		p := &partition{topic: &topic{horizon: c.horizon}}
		if got := p.protects([]byte(c.key), &entry{flags: c.flags}, &record.Record{Timestamp: c.timestamp}); got != c.want {
			t.Errorf("got %t for %+v", got, c)
		}
	}
}
