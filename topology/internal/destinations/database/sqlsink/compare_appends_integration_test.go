//go:build integration

package sqlsink

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

func testAppendedRows(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (n int, price numeric(5,2), note varchar(9), theirs int, stamp int DEFAULT 7)")
	l := &wholeLog{driver: open(t, db.URL(), sqltable.Spec{Open: true})}
	for n := range 3000 {
		l.add("k", fmt.Sprintf(`{"n":%d,"price":1.5,"note":"it's"}`, n/2))
	}
	l.add("k", `{"n":-1}`)
	l.succeeds()
	db.Query("UPDATE t SET theirs = 1, stamp = 8")
	l.wantCounts("equal=3001")

	db.Query("DELETE FROM t WHERE n = 1; UPDATE t SET note = NULL WHERE n = 2; INSERT INTO t (n) VALUES (-1)")
	r := l.wantCounts("equal=2997 missing=4 extra=2")
	if r.Repeated != 1 || !r.Appended {
		t.Errorf("got %+v", r)
	}

	l.first = 4
	l.wantCounts("equal=2995 missing=2 unchecked=1")
	l.add("k", `{"n":5,"stamp":1}`)
	l.succeeds()
	l.wantCounts("equal=2996 missing=2 unchecked=2")
}
