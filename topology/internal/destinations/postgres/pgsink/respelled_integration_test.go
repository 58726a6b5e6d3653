//go:build integration

package pgsink

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/record"
)

func testRespelledKeys(t *testing.T, db database) {
	db.Query(`CREATE TABLE t (a text, b int, n int, PRIMARY KEY (a, b))`)
	d := open(t, db.URL(), postgres.Target{Key: fields(schema.String, "a", "b")})
	former := []string{`["1","007"]`, `["01","7"]`, `["1","8"]`}
	for _, key := range former {
		d.add(key, `{"n":1}`).succeeds()
	}

	const current = `["1","7"]`
	d.add(current, `{"n":2}`).succeeds()
	var spelling notation.Spelling
	spelling.Add([]byte(current))
	for _, key := range former {
		d.add(key, "-")
		for _, value := range spelling.Respelled([]byte(key), notation.Strings) {
			d.log[len(d.log)-1].Headers = []record.Header{{Key: []byte(notation.RespelledHeader), Value: value}}
		}
		d.succeeds()
	}
	wantRows(t, db, "SELECT concat_ws('|', a, b, n) FROM t", "1|7|2")
}
