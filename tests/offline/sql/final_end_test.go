package sql

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// The end of the input makes all rows final, at times that are a day ahead of the wall clock.
func TestTheEndOfABacklogMakesNoRowFinalEarly(t *testing.T) {
	const views = `CREATE VIEW a AS SELECT k, SUM(n) AS n FROM delayed GROUP BY k;
		CREATE VIEW b AS SELECT k, SUM(id) AS n FROM live GROUP BY k;
		CREATE VIEW c AS SELECT k, n FROM delayed QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;`
	const joins = "[SELECT x.k, SUM(y.n) FROM [a|c] x [|LEFT] JOIN [b|b|live] y ON MOD(x.n, 4) [=|=|<] y.k GROUP BY x.k|" +
		"SELECT k, SUM(n) FROM (SELECT k, (SELECT SUM(id) FROM live y WHERE y.k <= x.k) n FROM a x) GROUP BY k]"

	withSeeds(t, 16, func(t *testing.T, random *rand.Rand) {
		query := views + insertInto("x", spellOut(random, joins))
		t.Log(query)
		o := sharedOptions(t, "SET 'table.exec.state.ttl' = '1 d';"+query, random)
		o.Scripted = false
		job, err := offline.Start(o)
		must(t, err)
		reference := startShared(t, query, nil)

		for id := range 70 {
			randomRow(random, id).sendTo(t, job, reference)
		}
		job.End()
		reference.End()
		wantSameRows(t, job, reference, "x", 70)
	})
}
