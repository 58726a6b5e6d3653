package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// referrers is a view in which the tier 0 refers to the user u0. It fails if a tier is no number.
const referrers = "(SELECT id, tier, 'u' || CAST(CAST(tier AS INT) AS STRING) AS ref FROM users) a "

func TestARowOfAViewIsRetractedAfterItsGuardHasChanged(t *testing.T) {
	const guard = " WHERE a.tier <> 'bad'"
	for _, c := range []struct{ join, secondKey string }{
		{"LEFT JOIN users b ON a.ref = b.id", "'u0'"},
		{"LEFT JOIN users b ON COALESCE(a.ref, 'u0') = b.id", "'u0'"},
		{"JOIN users b ON COALESCE(a.ref, 'u0') = LOWER(b.id)", "b.id"},
	} {
		for _, loosened := range []string{" WHERE a.tier <> 'worse'", " WHERE a.tier <> 'bad' OR b.tier IS NOT NULL"} {
			t.Run(c.join+loosened, func(t *testing.T) {
				script := keyedTables + "SELECT a.id, " + c.secondKey + ", CHAR_LENGTH(b.tier) FROM " +
					referrers + c.join
				job, err := offline.Start(load(t, "job.sql", script+guard))
				must(t, err)
				commitRecord(t, job, "u0", `{"tier":"0"}`)
				commitRecord(t, job, "u1", `{"tier":"bad"}`)
				commitRecord(t, job, "u2", `{"tier":"bad"}`)
				wantTiers(t, job, "u0,u0:1")

				must(t, job.Restart(load(t, "job.sql", script+loosened)))
				_, err = job.Append("in", record.Record{Key: []byte("u2")})
				must(t, err)
				commitRecord(t, job, "u1", `{"tier":"0"}`)
				wantTiers(t, job, "u0,u0:1 u1,u0:1")
			})
		}
	}
}

// A reader that is no join ends the guards of a view. The join still has the rows that they excused,
// and the new reader never had them.
func TestAnExcusedRowIsCorrectedAfterItsViewGotAnotherReader(t *testing.T) {
	tables := strings.ReplaceAll(keyedTables, "'topic' = 'in',", "'topic' = 'in', 'weir.on_error' = 'drop',")
	script := strings.TrimSuffix(tables, "INSERT INTO tiers ") + `
		CREATE TABLE second (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT) WITH ('connector' = 'upsert-kafka',
		  'topic' = 'second', 'value.format' = 'json', 'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY');
		CREATE VIEW v AS SELECT id, tier, 'u' || CAST(CAST(tier AS INT) AS STRING) AS ref FROM users;
		INSERT INTO tiers SELECT a.id, 'x', CHAR_LENGTH(b.tier) FROM v a LEFT JOIN users b ON a.ref = b.id
		  WHERE a.tier <> 'bad';`

	for added, want := range map[string]string{
		"SELECT id, CHAR_LENGTH(ref) FROM v":                                    `{"n":2}`,
		"SELECT LEFT(id, 1), COUNT(*) + COUNT(ref) FROM v GROUP BY LEFT(id, 1)": `{"n":4}`,
	} {
		t.Run(added, func(t *testing.T) {
			job, err := offline.Start(load(t, "job.sql", script))
			must(t, err)
			commitRecord(t, job, "u0", `{"tier":"0"}`)
			commitRecord(t, job, "u1", `{"tier":"bad"}`)

			must(t, job.Restart(load(t, "job.sql", script+"INSERT INTO second "+added)))
			commitRecord(t, job, "u1", `{"tier":"0"}`)
			wantTiers(t, job, "u0,x:1 u1,x:1")

			second := job.Output("second")
			if last := second[len(second)-1]; string(last.Value) != want || len(last.Headers) > 0 {
				t.Errorf("the new reader ends with %s and the headers %v, want %s", last.Value, last.Headers, want)
			}
		})
	}
}

// A row that was dropped must neither hide its correction nor be taken out of an aggregate.
func TestADroppedRowOfAViewIsCorrected(t *testing.T) {
	tables := strings.ReplaceAll(keyedTables, "'topic' = 'in',", "'topic' = 'in', 'weir.on_error' = 'drop',")
	for text, want := range map[string]string{
		"SELECT a.id, 'x', CHAR_LENGTH(b.tier) FROM " + referrers +
			"LEFT JOIN users b ON ref = b.id": "u0,x:null u1,x:null",
		"SELECT COALESCE(ref, '-'), 'x', COUNT(*) FROM " + referrers + "GROUP BY COALESCE(ref, '-')": "-,x:2",
	} {
		job, err := offline.Start(load(t, "job.sql", tables+text))
		must(t, err)
		commitRecord(t, job, "u0", `{}`)
		commitRecord(t, job, "u1", `{"tier":"bad"}`)
		commitRecord(t, job, "u1", `{}`)
		wantTiers(t, job, want)
	}
}
