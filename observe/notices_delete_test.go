package observe

import (
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestAnUnknownDeleteIsReportedWithoutAWarning(t *testing.T) {
	j := startTrial(t, "s: {topic: s, format: json, table: true}", "op: {from: s, filter: n > 1}", offline.Options{})
	_, err := j.Append("s", record.Record{Key: []byte("7")})
	must(t, err)
	j.pass(time.Second)

	j.expect(false, "delete_unknown=1", "the key 7")
	status := j.status()
	if n := status.ExplainedNotices(false)[0]; n.Warning {
		t.Errorf("%s is a warning", n.Cause)
	}
}
