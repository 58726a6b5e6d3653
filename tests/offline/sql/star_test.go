package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// wideTable has three joins that can form a star. Its view is the result of the first.
const wideTable = "CREATE VIEW owned AS SELECT a.id, a.owner, a.balance, o.tier FROM accounts a " +
	"JOIN owners o ON o.id = a.owner; " +
	"SELECT a.id, a.balance + 10 * a.tier + COALESCE(t.tier, 7) + COALESCE(b.id, 9) FROM owned a " +
	"LEFT JOIN owners t ON t.id = a.id LEFT JOIN blocked b ON b.id = a.owner"

// ownedReader reads the results between the joins of wideTable.
const ownedReader = "INSERT INTO extra SELECT id, owner + tier FROM owned;"

// goodOwners is a dimension with a filter.
const goodOwners = "(SELECT * FROM owners WHERE tier > 1)"

func hasStar(job *offline.Job) bool {
	return slices.ContainsFunc(job.Shortcuts(), func(id string) bool { return strings.HasSuffix(id, " star") })
}

// joinsOfStars counts the joins that run in a star.
func joinsOfStars(job *offline.Job) (joins int) {
	for _, st := range job.Plan().Steps {
		if strings.HasSuffix(st.Name, ".ask") {
			joins++
		}
	}
	return joins
}

// sizesOfStars returns the number of joins of each star, as in "1 2".
func sizesOfStars(job *offline.Job) string {
	var sizes []int
	joins := 0
	for _, st := range job.Plan().Steps {
		if strings.HasSuffix(st.Name, ".ask") {
			joins++
		} else if strings.HasSuffix(st.Name, ".fact") {
			sizes, joins = append(sizes, joins), 0
		}
	}
	return strings.Trim(fmt.Sprint(sizes), "[]")
}

// startUncut starts a job whose stars do not end at inner joins, as a stored star need not.
func (b *bankJob) startUncut(script string) {
	o := b.options(script)
	for _, whole := range o.Graph.Shortcuts {
		if whole.Star == nil || whole.IsPart {
			continue
		}
		parts, joins := o.Graph.Shortcuts[:0:0], 0
		for _, s := range o.Graph.Shortcuts {
			if s.IsPart && !s.Off && whole.Star.Index(s.Operator) >= 0 {
				parts, joins = append(parts, s), joins+len(s.Star.Joins)
			}
		}
		// Otherwise something else than an inner join rules the whole star out.
		if joins == len(whole.Star.Joins) {
			whole.Off = false
			for _, s := range parts {
				s.Off = true
			}
		}
	}
	b.startWith(o)
}

func TestWhichJoinsFormAStar(t *testing.T) {
	const sums = "(SELECT payer AS id, MAX(amount) AS tier FROM payments GROUP BY payer)"
	leftJoins := strings.Replace(wideTable, "JOIN owners o", "LEFT JOIN owners o", 1)
	for name, c := range map[string]struct {
		edit  []string
		sizes string
	}{
		"three dimensions":         {nil, "3"},
		"an inner join first":      {[]string{"LEFT JOIN owners o", "JOIN owners o"}, "1 2"},
		"an inner join second":     {[]string{"LEFT JOIN owners t", "JOIN owners t"}, "2 1"},
		"an inner join last":       {[]string{"LEFT JOIN blocked", "JOIN blocked"}, "3"},
		"inner joins":              {[]string{"LEFT JOIN", "JOIN"}, "1 1 1"},
		"a computed key":           {[]string{"t.id = a.id", "t.id = COALESCE(a.owner, a.id)"}, "3"},
		"a table from a stream":    {[]string{"owners t", sums + " t"}, "3"},
		"a key of a dimension":     {[]string{"b.id = a.owner", "b.id = t.tier"}, "2 1"},
		"a key that can fail":      {[]string{"b.id = a.owner", "b.id = 6 / a.owner"}, "2"},
		"a further condition":      {[]string{"b.id = a.owner", "b.id = a.owner AND b.id < a.id"}, "2"},
		"a computed column":        {[]string{"a.balance, o.tier", "a.balance, COALESCE(o.tier, 1) AS tier"}, "1 2"},
		"a column that can fail":   {[]string{"a.balance, o.tier", "a.balance, o.tier + 1 AS tier"}, "1 1"},
		"another reader":           {[]string{"a.owner; ", "a.owner; " + extraTable + ownedReader}, "1 2"},
		"a comparison in the join": {[]string{"b.id = a.owner", "b.id = a.owner WHERE b.id < a.id"}, ""},
		"the last row wins":        {[]string{"SELECT a.id, a.balance +", "SELECT a.owner, a.balance +"}, ""},
		"no rules":                 {[]string{"CREATE VIEW", rulesOff + "CREATE VIEW"}, ""},
		"a filtered fact":          {[]string{"accounts a", "(SELECT * FROM accounts WHERE balance > 0) a"}, "3"},
		"a fact that can fail":     {[]string{"accounts a", "(SELECT * FROM accounts WHERE 6 / balance > 0) a"}, "2"},
		"a filtered outer join":    {[]string{"owners t", goodOwners + " t"}, "3"},
		"a row that can fail":      {[]string{"owners t", "(SELECT id, 6 / tier AS tier FROM owners) t"}, "3"},
	} {
		job := newBank(t, 0)
		job.start(bankScript(strings.NewReplacer(c.edit...).Replace(leftJoins)))
		if got := sizesOfStars(job.Job); got != c.sizes {
			t.Errorf("%s: the stars have [%s] joins, want [%s]", name, got, c.sizes)
		}
	}
}

// One row in a hundred has a match in x. A change of y must not reach the others.
func TestFactsThatAnInnerJoinDropsDoNotFollowLaterDimensions(t *testing.T) {
	const facts, keys = 400, 100
	script := strings.Replace(versionsScript, "LEFT JOIN x", "JOIN x", 1)
	f := startFeedOf(t, script, nil, offline.Options{})
	send := func(topic, id, members string) (taken int64) {
		key, value := fmt.Appendf(nil, `{"id":%s}`, id), fmt.Appendf(nil, `{"id":%s,%s}`, id, members)
		_, err := f.Append(topic, record.Record{Key: key, Value: value})
		must(t, err)
		must(t, f.Settle(t.Context()))
		for i := range f.Stats(0).Steps {
			taken += f.Stats(0).Steps[i].RecordsIn.Load()
		}
		return taken
	}

	before := send("x", "0", `"n":1`)
	for id := range facts {
		before = send("f", fmt.Sprint(id), fmt.Sprintf(`"x":%d,"y":"a","n":1`, id%keys))
	}
	taken := send("y", `"a"`, `"n":2`) - before
	must(t, f.Commit(t.Context()))
	if rows := len(compactedTopic(f.Job, "o")); rows != facts/keys || taken > facts/4 || !hasStar(f.Job) {
		t.Errorf("the steps take %d records for %d rows; the job has %q", taken, rows, f.Shortcuts())
	}
}

const withoutTTL, longTTL = "SET 'table.exec.state.ttl' = '0';", "SET 'table.exec.state.ttl' = '1000 d';"

// starClauses make a script over bank. Most of its joins can form a star.
var starClauses = []string{
	"[|||SET 'weir.order' = 'time';|" + longTTL + "|" + rulesOff + "]",
	"[|" + miniBatch + "|" + miniBatch + "]",
	"CREATE VIEW facts AS SELECT id, [owner|owner|owner|NULLIF(owner, 3) AS owner|IF(owner = 3, id, owner) AS owner],",
	"balance, CAST(balance AS STRING) AS label FROM accounts [||WHERE balance > 2000];",
	"CREATE VIEW owned AS SELECT a.*, o.id AS found, o.tier FROM facts a [|LEFT] JOIN",
	"[owners|owners|" + goodOwners + "] o ON o.id = a.owner;",
	"[|||INSERT INTO extra SELECT id, owner + 10 * tier + 100 * found FROM owned;|" +
		"INSERT INTO extra SELECT payer, SUM(amount) FROM payments GROUP BY payer;]",
	"CREATE VIEW wide AS SELECT a.id, a.balance + CHAR_LENGTH(a.label) + COALESCE([t.tier|t.id|t.tier + a.tier], 7) AS v",
	"FROM owned a [|LEFT] JOIN [owners|owners|owners|" + goodOwners + "] t " +
		"ON t.id = [a.id|a.id|a.owner|COALESCE(a.owner, 1)|a.tier]",
	"[|||||AND t.tier < a.id]",
	"[|[|LEFT|LEFT] JOIN blocked b ON b.id = [a.owner|a.id|t.tier]]",
	"[||LEFT JOIN accounts s ON s.id = a.owner]",
	"[|||WHERE a.balance > 4000|WHERE t.tier < a.id];",
	"[SELECT * FROM wide|SELECT id, v + 1 FROM wide|SELECT MOD(id, 3), SUM(v) FROM wide GROUP BY MOD(id, 3)]",
}

const extraTable = "CREATE TABLE extra (k BIGINT PRIMARY KEY NOT ENFORCED, v BIGINT) " + upserts + "'extra');"

// withClocks gives accounts and owners event time, which only the order of time uses.
var withClocks = strings.NewReplacer(
	"balance INT)", "balance INT, at_ms TIMESTAMP(3), WATERMARK FOR at_ms AS at_ms)",
	"tier INT)", "tier INT, at_ms TIMESTAMP(3), WATERMARK FOR at_ms AS at_ms)",
)

// starJobs are two jobs with the same input and the same edits. chain never starts a shortcut.
type starJobs struct{ star, chain *bankJob }

// withBadRows makes some dimensions and some results of starClauses fail, and drops them.
var withBadRows = strings.NewReplacer(
	"JOIN owners t", "JOIN (SELECT id, tier + 0 / (tier - 1) AS tier FROM owners) t",
	"a.balance + CHAR", "a.balance + 0 / MOD(a.balance, 7) + CHAR",
	"SUM(v)", "SUM(v) + 0 / MOD(SUM(v), 5)",
	"'accounts'", "'accounts', 'weir.on_error' = 'drop'", "'owners'", "'owners', 'weir.on_error' = 'drop'",
	"'blocked'", "'blocked', 'weir.on_error' = 'drop'",
)

func startStarJobs(t *testing.T, seed uint64, script string, uncut bool) starJobs {
	jobs := starJobs{newBank(t, seed), newBank(t, seed)}
	if uncut {
		jobs.star.startUncut(script)
	} else {
		jobs.star.start(script)
	}
	jobs.chain.start(rulesOff + script)
	return jobs
}

func (j starJobs) feed(n int) {
	sent := len(j.star.input)
	j.star.feed(n)
	for _, r := range j.star.input[sent:] {
		j.chain.send(r.topic, r.Record)
	}
}

// stumble feeds both jobs, and crashes the star at random moments. With unaligned barriers, its last
// checkpoint may have in-flight records. It reports whether an attempt had a star and merged changes.
func (j starJobs) stumble(unaligned bool) (mergedInStar bool) {
	b := j.star
	for range b.random.IntN(5) {
		o := b.Options()
		o.Subtasks, o.Groups, o.Unaligned = 1+b.random.IntN(3), 0, unaligned
		o.Unmerged = b.random.IntN(4) == 0
		must(b.t, b.Restart(o))
		mergedInStar = mergedInStar || !unaligned && hasStar(b.Job) && mergesNow(b.Job)
		j.feed(b.random.IntN(6))
		must(b.t, b.Step(b.t.Context(), b.random.IntN(30)))
		if b.random.IntN(3) > 0 {
			must(b.t, b.Checkpoint(b.t.Context()))
		}
	}
	return mergedInStar
}

func (j starJobs) commit() {
	j.star.commit()
	j.chain.commit()
}

// edit reports whether the chain accepts a script. The star must then accept it too.
func (j starJobs) edit(script string) bool {
	t := j.star.t
	t.Helper()
	o := j.chain.options(rulesOff + script)
	sameKeys := func(string) bool { return false }
	for _, tr := range topology.Compare(j.chain.Plan().Blueprint(), o.Graph.Blueprint(), sameKeys) {
		if len(tr.Losses())+len(tr.Nulls()) > 0 {
			return false
		}
	}

	for job, text := range map[*bankJob]string{j.chain: rulesOff + script, j.star: script} {
		_, err := job.edit(text)
		must(t, err)
	}
	return true
}

func (j starJobs) expectSameRows() {
	j.star.t.Helper()
	j.star.End()
	j.chain.End()
	j.commit()
	for _, topic := range []string{"res", "extra"} {
		if got, want := compactedTopic(j.star.Job, topic), compactedTopic(j.chain.Job, topic); !maps.Equal(got, want) {
			j.star.t.Errorf("%s has\n%v, want\n%v", topic, got, want)
		}
	}
}

// Each edit changes one clause. A third of the jobs read change events, and half have bad rows.
// The job with the rules runs with and without a star, and with and without merging.
func TestRandomStarsKeepTheRowsOfTheirChainsThroughEdits(t *testing.T) {
	t.Parallel()
	fates := map[string]int{}
	for seed := range testrun.Seeds(t, 40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			clauses := []string{""}
			for _, clause := range starClauses[1:] {
				clauses = append(clauses, spellOut(random, clause))
			}
			source := bankJob{captures: seed%3 == 0, sendsBadRows: seed%2 == 0}
			script := func(clauses []string) string {
				t.Log(clauses)
				text := bankScript(extraTable + strings.Join(clauses, " "))
				if clauses[0] == longTTL {
					text = strings.Replace(text, withoutTTL, "", 1)
				}
				if source.sendsBadRows {
					text = withBadRows.Replace(text)
				}
				return source.withConnectors(withClocks.Replace(text))
			}
			jobs := startStarJobs(t, seed, script(clauses), seed%5 < 2)
			jobs.star.captures, jobs.star.sendsBadRows = source.captures, source.sendsBadRows
			jobs.feed(20)

			for range 4 {
				if jobs.stumble(random.IntN(2) == 0) {
					fates[fmt.Sprint("merged with bad rows ", source.sendsBadRows)]++
				}
				jobs.commit()
				edited, i := slices.Clone(clauses), random.IntN(len(clauses))
				edited[i] = spellOut(random, starClauses[i])

				had := hasStar(jobs.star.Job)
				if slices.ContainsFunc(jobs.star.Shortcuts(), func(id string) bool { return strings.Contains(id, " to ") }) {
					fates["a part of a star"]++
				}
				if jobs.edit(script(edited)) {
					clauses = edited
					fates[fmt.Sprint("from ", had, " to ", hasStar(jobs.star.Job))]++
				}
			}
			jobs.stumble(random.IntN(2) == 0)
			jobs.feed(10)
			jobs.expectSameRows()
		})
	}

	t.Log("whether a job has a star before and after an edit:", fates)
	for _, fate := range []string{
		"from true to true", "from true to false", "merged with bad rows true", "merged with bad rows false",
		"a part of a star",
	} {
		if fates[fate] == 0 && !testing.Short() {
			t.Errorf("no job had the case %q", fate)
		}
	}
}

// starEdits change wideTable. The star has three joins before each.
var starEdits = map[string]struct {
	edit []string
	// joins counts those that are in a star afterwards. computes is true if a backfill computes the first.
	joins    int
	computes bool
}{
	"no edit":           {nil, 3, false},
	"no rules":          {[]string{"CREATE VIEW", rulesOff + "CREATE VIEW"}, 3, false},
	"another formula":   {[]string{"10 *", "20 *"}, 3, false},
	"a comparison":      {[]string{"b.id = a.owner", "b.id = a.owner WHERE b.id <= a.owner"}, 3, false},
	"an inner join":     {[]string{"LEFT JOIN blocked", "JOIN blocked"}, 3, true},
	"another key":       {[]string{"b.id = a.owner", "b.id = a.id"}, 3, true},
	"a further join":    {[]string{"b.id = a.owner", "b.id = a.owner JOIN owners s ON s.id = a.owner"}, 4, true},
	"a snowflake":       {[]string{"b.id = a.owner", "b.id = t.tier"}, 3, true},
	"a reader in it":    {[]string{"a.owner; ", "a.owner; " + ownedReader}, 0, false},
	"the order of time": {[]string{"CREATE VIEW", "SET 'weir.order' = 'time'; CREATE VIEW"}, 0, false},
}

func wideScript(edit ...string) string {
	return withClocks.Replace(bankScript(extraTable + strings.NewReplacer(edit...).Replace(wideTable)))
}

func TestWhatAnEditDoesToAStar(t *testing.T) {
	t.Parallel()
	for name, c := range starEdits {
		t.Run(name, func(t *testing.T) {
			outer := []string{"JOIN owners o", "LEFT JOIN owners o"}
			jobs := startStarJobs(t, 3, wideScript(outer...), false)
			jobs.feed(30)
			jobs.commit()
			if !jobs.edit(wideScript(append(outer, c.edit...)...)) {
				t.Fatal("the edit is refused")
			}

			joins, computes := joinsOfStars(jobs.star.Job), jobs.star.Plan().Backfill.Computes("owned-join-o")
			if joins != c.joins || computes != c.computes {
				t.Errorf("%d joins are in a star, and the first is computed: %t", joins, computes)
			}
			jobs.feed(30)
			jobs.expectSameRows()
		})
	}
}

// A scan includes the in-flight records, which no chain could take.
func TestAStarWithRecordsInFlightTakesEachEdit(t *testing.T) {
	testrun.Slow(t)
	inFlight := 0
	for name, c := range starEdits {
		for seed := range uint64(3) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				job := newBank(t, seed)
				o := job.options(wideScript())
				o.Unaligned = true
				if seed == 0 {
					job.start(wideScript())
				} else {
					job.startUncut(wideScript())
				}
				must(t, job.Restart(o))
				job.feed(30)
				must(t, job.Step(t.Context(), 10+10*int(seed)))
				must(t, job.Checkpoint(t.Context()))
				if job.HasInFlight() {
					inFlight++
				}

				o.Graph = job.options(wideScript(c.edit...)).Graph
				if name == "the order of time" && job.Restart(o) != nil {
					return // the records in flight to the tables of the sources lack their event time
				}
				must(t, job.Restart(o))
				job.feed(10)
				job.expectRowsOf(rulesOff + wideScript(c.edit...))
			})
		}
	}
	if inFlight == 0 {
		t.Error("no checkpoint had in-flight records")
	}
}

// The readers of the chain get no record from the edit, and a later backfill scans the new tables.
func TestAnUnfoldedStarHasTheEntriesOfItsChain(t *testing.T) {
	for seed := range testrun.Seeds(t, 10) {
		nulls := []string{"o.id = a.owner", "o.id = CASE WHEN a.owner <> 3 THEN a.owner END"}
		if seed%2 == 0 {
			nulls = append(nulls, "JOIN owners o", "LEFT JOIN owners o")
		}
		jobs := startStarJobs(t, seed, wideScript(nulls...), true)
		jobs.feed(40)
		jobs.commit()
		written := len(jobs.star.Output("res"))
		if joinsOfStars(jobs.star.Job) != 3 {
			t.Fatal("the job has no star")
		}

		jobs.edit(strings.Replace(wideScript(nulls...), " INSERT INTO res", ownedReader+" INSERT INTO res", 1))
		jobs.commit()
		if hasStar(jobs.star.Job) || len(jobs.star.Output("res")) != written {
			t.Errorf("the job has %q, and has written %v", jobs.star.Shortcuts(), jobs.star.Output("res")[written:])
		}
		for _, join := range []string{"owned-join-o", "res-join-t", "res-join-b"} {
			for _, table := range []string{join + " right", join + ".merge owners", join + ".rows rows"} {
				got, want := entriesOf(jobs.star.Job, table), entriesOf(jobs.chain.Job, table)
				if !maps.Equal(got, want) || len(want) == 0 && !strings.HasSuffix(table, "right") {
					t.Errorf("seed %d: %s has\n%q, want\n%q", seed, table, got, want)
				}
			}
		}
		jobs.feed(20)
		jobs.expectSameRows()
	}
}

// versionsScript joins a fact with two dimensions. Each row has the number of its record as n.
const versionsScript = `SET 'pipeline.name' = 'j';
CREATE TABLE f (id INT PRIMARY KEY NOT ENFORCED, x INT, y STRING, n INT) ` + upserts + `'f');
CREATE TABLE x (id INT PRIMARY KEY NOT ENFORCED, n INT) ` + upserts + `'x');
CREATE TABLE y (id STRING PRIMARY KEY NOT ENFORCED, n INT) ` + upserts + `'y');
CREATE TABLE o (id INT PRIMARY KEY NOT ENFORCED, n INT, x INT, xn INT, y STRING, yn INT) ` + upserts + `'o');
INSERT INTO o SELECT f.id, f.n, x.id, x.n, y.id, y.n FROM f
LEFT JOIN x ON x.id = f.x LEFT JOIN y ON y.id = LOWER(f.y);`

// versionFeed writes the tables of versionsScript.
type versionFeed struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	// sent has the numbers of the versions of each fact.
	sent   map[int][]int
	serial int
}

func startVersionFeed(t *testing.T, random *rand.Rand, o offline.Options) *versionFeed {
	return startFeedOf(t, versionsScript, random, o)
}

func startFeedOf(t *testing.T, script string, random *rand.Rand, o offline.Options) *versionFeed {
	o.Graph, o.Groups = load(t, "job.sql", script).Graph, 12
	job, err := offline.Start(o)
	must(t, err)
	return &versionFeed{Job: job, t: t, random: random, sent: map[int][]int{}}
}

// send updates a random row. Two spellings of a foreign key lead to the same row of y.
func (f *versionFeed) send() {
	pick := f.random.IntN
	f.serial++
	id, topic := pick(3), "f"
	key, members := fmt.Sprint(id), fmt.Sprintf(`,"x":%d,"y":"%c"`, pick(3), "abAB"[pick(4)])
	switch pick(4) {
	case 0:
		topic, members = "x", ""
	case 1:
		topic, key, members = "y", fmt.Sprintf(`"%c"`, "ab"[pick(2)]), ""
	default:
		f.sent[id] = append(f.sent[id], f.serial)
	}
	_, err := f.Append(topic, record.Record{
		Key: fmt.Appendf(nil, `{"id":%s}`, key), Value: fmt.Appendf(nil, `{"id":%s,"n":%d%s}`, key, f.serial, members),
		Timestamp: int64(f.serial),
	})
	must(f.t, err)
}

// check compares the output with the versions that were sent.
func (f *versionFeed) check() {
	got, newest := map[int][]int{}, map[string]int{}
	for _, r := range f.Output("o") {
		var row struct {
			ID, N, X, Xn, Yn int
			Y                string
		}
		must(f.t, json.Unmarshal(r.Value, &row))
		if !slices.Contains(got[row.ID], row.N) && r.Timestamp != int64(row.N) {
			f.t.Errorf("the first record of version %d has the timestamp %d", row.N, r.Timestamp)
		}
		got[row.ID] = slices.Compact(append(got[row.ID], row.N))

		dimensions := map[string]int{fmt.Sprint(row.ID, "x", row.X): row.Xn, fmt.Sprint(row.ID, "y", row.Y): row.Yn}
		for dimension, n := range dimensions {
			if n != 0 && n < newest[dimension] {
				f.t.Errorf("%s goes back from %d in %s", dimension, newest[dimension], r.Value)
			}
			newest[dimension] = max(n, newest[dimension])
		}
	}
	if !maps.EqualFunc(got, f.sent, slices.Equal) {
		f.t.Errorf("the sink has the versions\n%v, want\n%v", got, f.sent)
	}
}

func TestAStarWritesEveryVersionAndNoRowGoesBack(t *testing.T) {
	eachSeed(t, 60, func(t *testing.T, random *rand.Rand) {
		o := offline.Options{Random: random, Subtasks: 1 + random.IntN(4), Unaligned: random.IntN(2) == 0}
		seed := random.Uint64()
		f := startVersionFeed(t, rand.New(rand.NewPCG(seed, 0)), o)
		for range 120 {
			f.send()
			must(t, f.Step(t.Context(), random.IntN(4)))
			if random.IntN(10) == 0 {
				f.Trigger()
			}
			if random.IntN(25) == 0 {
				o = f.Options()
				o.Subtasks = 1 + random.IntN(4)
				must(t, f.Restart(o))
			}
		}
		must(t, f.Commit(t.Context()))
		f.check()

		// Whatever has waited is gone, so the entries depend only on the last rows.
		fresh := startVersionFeed(t, rand.New(rand.NewPCG(seed, 0)), offline.Options{})
		for range f.serial {
			fresh.send()
			must(t, fresh.Settle(t.Context()))
		}
		must(t, fresh.Commit(t.Context()))
		const home = "o-join-y.rows rows"
		if got, want := entriesOf(f.Job, home), entriesOf(fresh.Job, home); !hasStar(f.Job) || !maps.Equal(got, want) {
			t.Errorf("the job has %q and the entries\n%q, want\n%q", f.Shortcuts(), got, want)
		}
	})
}

// The stored checkpoint has versions and answers that wait, and others in flight.
func TestAStoredStarContinues(t *testing.T) {
	continueStoredStar(t, versionsScript, "testdata/star-1.json")
}

// A new job would end its star at the inner join.
func TestAStoredStarWithAFilteredDimensionContinues(t *testing.T) {
	script := strings.NewReplacer(
		"LEFT JOIN x ON", "JOIN (SELECT * FROM x WHERE id > 0) x ON",
		"LOWER(f.y);", "LOWER(f.y) LEFT JOIN x z ON z.id = f.id;", "x.id, x.n,", "z.id, x.n,",
	).Replace(versionsScript)
	continueStoredStar(t, script, "testdata/star-filtered-1.json")
}

func continueStoredStar(t *testing.T, script, file string) {
	start := func(schedule uint64) *versionFeed {
		o := offline.Options{Random: rand.New(rand.NewPCG(schedule, 0)), Subtasks: 3, Unaligned: true}
		f := startFeedOf(t, script, rand.New(rand.NewPCG(6, 0)), o)
		for range 80 {
			f.send()
		}
		return f
	}
	waits := func(f *versionFeed) bool {
		const settledSize = 150
		entries := slices.Collect(maps.Values(entriesOf(f.Job, "o-join-y.rows rows")))
		entries = slices.AppendSeq(entries, maps.Values(entriesOf(f.Job, "o-join-z.rows rows")))
		return f.HasInFlight() && slices.ContainsFunc(entries, func(e string) bool { return len(e) > 2*settledSize })
	}

	f := start(0)
	for schedule := uint64(1); os.Getenv("WEIR_WRITE_STATE") != "" && !waits(f) && schedule < 200; schedule++ {
		f = start(schedule)
		must(t, f.Step(t.Context(), 10+int(schedule)))
		must(t, f.Checkpoint(t.Context()))
	}
	must(t, f.Restore(storedCheckpoint(t, file, f.Job), f.Options()))
	if !waits(f) {
		t.Fatal("the checkpoint has no versions that wait")
	}
	for range 10 {
		f.send()
	}
	must(t, f.Commit(t.Context()))

	chain := startFeedOf(t, script, rand.New(rand.NewPCG(6, 0)), offline.Options{FirstForms: true})
	for range 90 {
		chain.send()
	}
	must(t, chain.Commit(t.Context()))
	got, want := compactedTopic(f.Job, "o"), compactedTopic(chain.Job, "o")
	if !hasStar(f.Job) || hasStar(chain.Job) || !maps.Equal(got, want) {
		t.Errorf("the job has %q and the rows\n%v, want\n%v", f.Shortcuts(), got, want)
	}
}

func TestSingleStarsContinueIfTheReaderBetweenThemGoes(t *testing.T) {
	outer := []string{"JOIN owners o", "LEFT JOIN owners o", " LEFT JOIN blocked b ON b.id = a.owner", "", "b.id", "t.id"}
	job := newBank(t, 1)
	job.dropsState = true
	job.start(wideScript(append(outer, "a.owner; ", "a.owner; "+ownedReader)...))
	job.feed(30)
	job.commit()

	_, err := job.edit(wideScript(outer...))
	must(t, err)
	if got := sizesOfStars(job.Job); got != "1 1" {
		t.Errorf("the stars have [%s] joins", got)
	}
	job.feed(30)
	job.expectRowsOf(rulesOff + wideScript(outer...))
}

// The stored star ends at the filtered dimension, and not at the earlier inner join.
func TestAStoredPartOfAStarContinues(t *testing.T) {
	script := wideScript("LEFT JOIN owners t", "JOIN "+goodOwners+" t")
	jobs := starJobs{newBank(t, 1), newBank(t, 1)}
	jobs.chain.start(rulesOff + script)
	o := jobs.star.options(script)
	for _, s := range o.Graph.Shortcuts {
		s.Off = s.ID() != "owned-join-o to res-join-t star"
	}
	jobs.star.startWith(o)
	jobs.feed(30)
	jobs.commit()

	jobs.edit(script)
	if got := sizesOfStars(jobs.star.Job); got != "2" {
		t.Errorf("the stars have [%s] joins", got)
	}
	jobs.feed(30)
	jobs.expectSameRows()
}

func TestEveryCommittedRecordOfAStarWasTrue(t *testing.T) {
	facts, rates, sums := truthInput("t"), truthInput("u"), groupStep.over(truthInput("s"), truthInput("s"))
	eachSeed(t, 40, func(t *testing.T, random *rand.Rand) {
		second := []truthQuery{facts, rates, sums}[random.IntN(3)]
		query := enrichStep.over(enrichStep.over(facts, rates), second)
		query.text = "(SELECT x.a, x.b, x.c + COALESCE(y.c, 0) + COALESCE(z.c, 0) AS c FROM t x " +
			"LEFT JOIN u y ON x.b = y.a LEFT JOIN " + second.text + " z ON x.b = z.a)"
		if random.IntN(2) == 0 {
			query = groupStep.over(query, query)
		}

		sendsBadRows := random.IntN(2) == 0
		const fact = "FROM t x"
		var soundTopic string
		if sendsBadRows {
			fallible := fallibleCopies[random.IntN(len(fallibleCopies))]
			query.text = tableName.ReplaceAllString(query.text, fallible)
			if random.IntN(3) > 0 { // a fact that can fail keeps the first join out of the star
				query.text = strings.ReplaceAll(query.text, tableName.ReplaceAllString(fact, fallible), fact)
				soundTopic = "t"
			}
		}
		r := startTruthRun(t, random, "0", "a", query)
		r.sendsBadRows, r.soundTopic = sendsBadRows, soundTopic
		if (sizesOfStars(r.Job) == "2") != strings.Contains(query.text, fact) {
			t.Fatalf("the job has %q", r.Shortcuts())
		}
		for range truthRounds {
			wantOnlyTrueRecords(t, r.round(0))
		}
	})
}
