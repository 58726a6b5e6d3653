package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestSets(t *testing.T) { transcript(t, "testdata/sets") }

// Each query runs over three users, is edited, and then sees the deletion of the user u0.
func TestSetsContinueAndDelete(t *testing.T) {
	const (
		union = "WITH p AS (SELECT tier FROM users), q AS (SELECT id AS tier FROM users WHERE tier = 'a') " +
			"SELECT tier, 'x', COUNT(*) FROM (SELECT * FROM p UNION ALL SELECT * FROM q) GROUP BY tier"
		unnest = "SELECT id, pos, e FROM users, UNNEST(ARRAY[5, 6]) WITH ORDINALITY i(e, pos)"
		sets   = "SELECT tier, GROUPING(tier), COUNT(*) FROM users GROUP BY ROLLUP (tier)"
	)
	for _, c := range []struct{ keyType, query, old, changed, want string }{
		{"STRING", union, "p UNION ALL SELECT * FROM q", "q UNION ALL SELECT * FROM p", "a,x:1 b,x:1 u1,x:1"},
		{"STRING", union, "= 'a'", "= 'b'", "a,x:1 b,x:1 u2,x:1"},
		{"BIGINT", unnest, "", "", "u1,1:5 u1,2:6 u2,1:5 u2,2:6"},
		{"BIGINT", unnest, "5, 6", "7, 8", "u1,1:7 u1,2:8 u2,1:7 u2,2:8"},
		{"BIGINT", unnest, "(e, pos)", "(e, pos) WHERE e = 6", "u1,2:6 u2,2:6"},
		{"BIGINT", sets, "ROLLUP (tier)", "GROUPING SETS (tier, ())", "a,0:1 b,0:1 null,1:2"},
		{"BIGINT", sets, "GROUP BY", "WHERE tier = 'a' GROUP BY", "a,0:1 null,1:1"},
	} {
		t.Run(c.changed, func(t *testing.T) {
			tables := writesNulls + strings.Replace(keyedTables, "j STRING", "j "+c.keyType, 1)
			job, err := offline.Start(load(t, "job.sql", tables+c.query))
			must(t, err)
			write := func(key string, value []byte) {
				_, err := job.Append("in", record.Record{Key: []byte(key), Value: value})
				must(t, err)
				must(t, job.Commit(t.Context()))
			}
			for i, tier := range "aab" {
				write(fmt.Sprint("u", i), fmt.Appendf(nil, `{"tier":"%c"}`, tier))
			}
			edited := load(t, "job.sql", tables+strings.Replace(c.query, c.old, c.changed, 1))
			edited.DropState = c.changed == "7, 8" // Weir cannot tell that the other list gives the same keys
			must(t, job.Restart(edited))
			write("u0", nil)
			wantTiers(t, job, c.want)
		})
	}
}
