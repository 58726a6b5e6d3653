//go:build integration

package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
)

func TestRedriveOfRejectedRows(t *testing.T) {
	r := newRig(t)
	db := postgrestest.Start(t)
	db.Query("CREATE TABLE t (k text PRIMARY KEY, n int CONSTRAINT small CHECK (n < 10))")
	sink := fmt.Sprintf("copies: {from: in, postgres: {url: %q, table: t, key: k, rejects: r},", db.URL())
	file := r.file("-in}", "-in, format: json}", "copies: {from: in,", sink)

	for _, change := range [][2]string{{"a", "11"}, {"b", "12"}, {"c", "13"}} {
		r.kafka.Produce(r.job+"-in", kafkatest.Record{Key: []byte(change[0]), Value: []byte(`{"n":` + change[1] + "}")})
	}
	r.start("run", file)
	db.Await("SELECT count(*) FROM r", "3")
	r.kafka.Produce(r.job+"-in", kafkatest.Record{Key: []byte("b"), Value: []byte(`{"n":2}`)})
	db.Await("TABLE t", "b|2")

	for _, step := range []struct {
		sql, flags string
		status     int
		want       string
	}{
		{"", "", 2, "redrive --sink copies"},
		{"", "--sink counts", 2, "expected copies"},
		{"", "--sink copies --to other", 2, "only to dead letters"},
		{"", "--sink copies", 1, "0 written, 1 superseded, 0 unverified, 2 refused"},
		{"ALTER TABLE t DROP CONSTRAINT small", "--sink copies --dry-run", 0, "2 would be written"},
		{`UPDATE r SET value = '{"n":3}' WHERE key = 'c'`, "--sink copies", 3, "1 written, 0 superseded, 1 unverified"},
		{"", "--sink copies --accept overwrites --output json", 0, `"written": 1`},
	} {
		db.Query(step.sql)
		status, out, errOut := weir(t, append([]string{"dlq", "redrive", file}, strings.Fields(step.flags)...)...)
		if status != step.status || !strings.Contains(out+errOut, step.want) {
			t.Fatalf("%+v: status %d\n%s%s", step, status, out, errOut)
		}
	}
	db.Await("TABLE t ORDER BY k", "a|11", "b|2", "c|3")
}
