package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const spelledJob = cdcSettings + `
CREATE TABLE items (id INT, shop STRING, price %[1]s, due DATE, at_time TIMESTAMP(6), PRIMARY KEY (%[2]s) NOT ENFORCED)
WITH ('topic' = 'items', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad', ` + cdcOptions + `);
CREATE TABLE copied (id INT, shop STRING, price %[1]s, due DATE, at_time TIMESTAMP(6), PRIMARY KEY (%[2]s) NOT ENFORCED)
WITH ('topic' = 'copied', ` + cdcResults + `);
INSERT INTO copied SELECT * FROM items WHERE price > 1;`

// spelledColumns has the usual values of each column, and rare ones, of which some are errors.
var spelledColumns = []struct{ name, usual, rare string }{
	{"price", `"12.50"|7.25|1e2|"0.5"|{"scale":1,"value":"AQ8="}`, `"AQ=="|"1234"|"x y"|null|[1]|-3`},
	{"id", `1|2|3|4`, `null|"2"|2.0|0|{}`},
	{"due", `"2026-01-31"|"2026-01-31Z"|20000`, `"infinity"|null|true`},
	{"shop", `"a"|"é"`, `"__debezium_unavailable_value"|"\u0061"|""|null`},
	{"at_time", `1767225600000000|"2026-01-01 00:00:00"`, `5|"-infinity"|null`},
	{"payload", `1|{"id": 9}`, `null`},
}

// spelledSchema makes the envelope convert other columns than it does without a schema.
const spelledSchema = `{"type":"struct","fields":[{"field":"after","type":"struct","fields":[` +
	`{"field":"due","type":"int32","name":"io.debezium.time.Date"}]}]}`

func oneOf(random *rand.Rand, choices string) string {
	all := strings.Split(choices, "|")
	return all[random.IntN(len(all))]
}

// spelledObject returns an object whose names begin with @. Now and then it has another layout.
func spelledObject(random *rand.Rand, members []string) string {
	members = slices.Clone(members)
	switch at := random.IntN(len(members)); random.IntN(30) {
	case 0:
		members = slices.Delete(members, at, at+1)
	case 1:
		members = append(members, oneOf(random, `"@id":3|"@price":"2.50"|"@other":0`))
	case 2:
		members[0], members[at] = members[at], members[0]
	case 3:
		members[at] += " "
	}
	return "{" + strings.Join(members, ",") + "}"
}

// changeMembers returns the members of a row, most of which are those of old unless that is nil.
func changeMembers(random *rand.Rand, old []string) (members []string) {
	for i, c := range spelledColumns {
		member := fmt.Sprintf(`"@%s":%s`, c.name, oneOf(random, c.usual))
		if random.IntN(20) == 0 {
			member = fmt.Sprintf(`"@%s":%s`, c.name, oneOf(random, c.rare))
		} else if old != nil && random.IntN(4) > 0 {
			member = old[i]
		}
		members = append(members, member)
	}
	return members
}

// spelledEvent returns a key with some columns, and a change event or "" for a tombstone.
func spelledEvent(random *rand.Rand, keyColumns []int) (key, value string) {
	old := changeMembers(random, nil)
	row := changeMembers(random, old)
	var inKey []string
	for _, i := range keyColumns {
		inKey = append(inKey, row[i])
	}
	key, before := spelledObject(random, inKey), spelledObject(random, old)
	if random.IntN(8) == 0 {
		before = "null"
	}
	after := spelledObject(random, row)
	value = fmt.Sprintf(`{"before":%s,"after":%s,"op":%q}`, before, after, oneOf(random, "c|r|u|u|u|d"))

	switch random.IntN(12) {
	case 0:
		return key, ""
	case 1, 2:
		return `{"schema":null,"payload":` + key + "}", `{"schema":` + spelledSchema + `,"payload":` + value + "}"
	}
	return key, value
}

// spelledResults returns all that a job makes of some events. spelling replaces each @ in them.
func spelledResults(
	t *testing.T, o offline.Options, seed uint64, spelling *strings.Replacer,
) (results, state []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	o.Start, o.Random = versionsClock, rand.New(rand.NewPCG(seed, 1))
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	keyColumns := [][]int{{1}, {1, 3}, {3}, {1, 2}}[seed%4]
	for i := range int64(150) {
		key, value := spelledEvent(random, keyColumns)
		r := record.Record{Key: []byte(spelling.Replace(key)), Timestamp: 1000 + i}
		if value != "" {
			r.Value = []byte(spelling.Replace(value))
		}
		_, err := job.Append("items", r)
		must(t, err)
		if random.IntN(10) == 0 {
			must(t, job.Commit(t.Context()))
		}
	}
	must(t, job.Commit(t.Context()))

	for _, topic := range []string{"copied", "bad"} {
		if len(job.Output(topic)) == 0 {
			t.Errorf("%s has no records", topic)
		}
		for _, r := range job.Output(topic) {
			results = append(results, fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers))
		}
	}
	for _, n := range job.Stats(0).Notices.Read() {
		results = append(results, fmt.Sprint(n.Cause, n.Count))
	}
	stored := job.State()
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		for _, e := range stored[name] {
			state = append(state, fmt.Sprintf("%s %q %q", name, e.Key, e.Value))
		}
	}
	return results, state
}

// The decoder lists the members of an event once, and all its steps share that list. An escape
// sequence in a name rules the list out, so that each step scans the text.
func TestListedChangeEventsEqualScannedOnes(t *testing.T) {
	t.Parallel()
	var escapes, plain []string
	for _, letter := range "adiops" {
		escape := fmt.Sprintf(`\u%04x`, letter)
		escapes, plain = append(escapes, "@"+string(letter), escape), append(plain, `"`+escape, `"`+string(letter))
	}
	unescape := strings.NewReplacer(plain...)

	for _, c := range [][2]string{
		{"DECIMAL(9,2)", "id"}, {"DECIMAL(9,2)", "id, shop"}, {"DECIMAL(9,2)", "id, due"}, {"DECIMAL(9,2)", "price"},
		{"DOUBLE", "id"}, {"DOUBLE", "id, shop"},
	} {
		o := load(t, "job.sql", fmt.Sprintf(spelledJob, c[0], c[1]))
		for seed := range testrun.Seeds(t, 12) {
			got, gotState := spelledResults(t, o, seed, strings.NewReplacer("@", ""))
			want, wantState := spelledResults(t, o, seed, strings.NewReplacer(escapes...))
			// Only a table with decimals rewrites its Kafka keys, whose hashes are stored.
			if c[0] != "DOUBLE" {
				got, want = append(got, gotState...), append(want, wantState...)
			}

			if len(got) != len(want) {
				t.Errorf("%s, seed %d: %d results, want %d", c, seed, len(got), len(want))
			}
			for i := range min(len(got), len(want)) {
				if unescape.Replace(got[i]) != unescape.Replace(want[i]) {
					t.Fatalf("%s, seed %d: got %s, want %s", c, seed, got[i], want[i])
				}
			}
		}
	}
}
