package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// writesNulls lets a sink take the null keys of a query, so that those rows are compared too.
const writesNulls = "SET 'table.exec.sink.not-null-enforcer' = 'IGNORE'; "

// ruleTables takes the options for failed and late records.
const ruleTables = writesNulls + `SET 'pipeline.name' = 'rules';
CREATE TABLE a (k INT, n BIGINT, m BIGINT, d DECIMAL(4,1), ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', %[1]s);
CREATE TABLE b (k INT, n BIGINT, m BIGINT, d DECIMAL(4,1), ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', %[1]s);
CREATE TABLE appended (p BIGINT, q BIGINT) WITH ('connector' = 'kafka', 'topic' = 'appended', 'format' = 'json');
CREATE TABLE counted (p BIGINT, q BIGINT, n BIGINT, PRIMARY KEY (p, q) NOT ENFORCED) ` + upserts + `'counted');
`

const (
	dropsRecords  = `'weir.on_error' = 'drop', 'weir.on_late' = 'drop'`
	writesLetters = `'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'letters', 'weir.on_late' = 'dead_letter'`

	prunesState  = prunesJoins + prunesTables
	prunesJoins  = "SET 'weir.optimizer.prune_state' = 'true'; "
	prunesTables = "SET 'weir.optimizer.prune_tables' = 'true';\n"
	rulesOff     = "SET 'weir.optimizer.rules' = 'false';\n"
	sharingOff   = "SET 'weir.compiler.share_operators' = 'false';\n"
)

// ruleWords are the abbreviations of the queries. Without a number, each use makes its own choices.
var ruleWords = map[string]string{
	"APPEND": "INSERT INTO appended",
	"COUNT":  "INSERT INTO counted SELECT p, q, COUNT(*) FROM",
	"TEN":    "INTERVAL '10' SECOND",
	"BOUNDS": "window_start, window_end",
	"NEAR":   "y.ts BETWEEN x.ts - INTERVAL '3' SECOND AND x.ts + $TEN",
	"SAFE":   "[x.n > 3|y.n < 6|x.m IS NULL|y.m IS NULL|x.n <> y.n|(y.m = 1 OR y.n > 4)|(x.m = 1 OR y.m = 2)|x.d > 2.5]",
	"ANY":    "[$SAFE|$SAFE|6 / x.m > 2|6 / (x.m - y.m) > 0]",
	"VALUE":  "[n|d]",
	"BEST":   "[MAX|MAX|MIN]",
	"INPUT":  "[a|a|some_rows]",
	"WINDOW": "[TUMBLE($INPUT, ts, $TEN)|HOP($INPUT, ts, INTERVAL '5' SECOND, $TEN)]",
	"SUMS":   "SELECT k, [COUNT(*)|SUM(n)|SUM(6 / m)] AS n, $BOUNDS FROM $WINDOW [|WHERE n > 1] GROUP BY k, $BOUNDS",
	"WIDE": "k INT, n BIGINT, m BIGINT, d DECIMAL(4,1), s STRING, u STRING, ts TIMESTAMP(3), " +
		"WATERMARK FOR ts AS ts - INTERVAL '2' SECOND",
	"TEXTS": "CREATE TABLE texts ($WIDE) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', @policy);",
	"TABLE": "CREATE TABLE latest (id INT PRIMARY KEY NOT ENFORCED, $WIDE) " + upserts + "'a', @errors);",
	"USED":  "[n|n|CHAR_LENGTH(s)|CHAR_LENGTH(u)]",
	"STORES": "[$SUMS|SELECT x.k, y.n FROM a x JOIN b y ON x.n = y.m [AND x.k = y.k|AND $NEAR]|" +
		"SELECT k, n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k, m ORDER BY ts) = 1|" +
		"SELECT k, n FROM TUMBLE(a, ts, $TEN) QUALIFY ROW_NUMBER() OVER (PARTITION BY $BOUNDS ORDER BY n, k) <= 2|" +
		"SELECT x.k, y.n FROM ($SUMS) x JOIN ($SUMS) y ON x.window_end = y.window_end]",
}

// ruleQueries has, for each rule, queries in which it applies or nearly does. A condition that can
// fail is only used on streams, because the intermediate rows of a table depend on timing.
var ruleQueries = map[string][]string{
	"share_equal": {
		"$APPEND SELECT k, n FROM ($STORES1) u WHERE n > 1 " +
			"UNION ALL SELECT k + 5, n FROM ([$STORES1|$STORES1|$STORES]) v",
		"$APPEND SELECT x.n, y.n FROM ($SUMS1) x JOIN ($SUMS1) y ON x.window_end = y.window_end AND x.k < y.k " +
			"[|UNION ALL SELECT k, n FROM ($SUMS1) z]",
		"$APPEND SELECT * FROM (SELECT x.n, y.m FROM a x JOIN b y ON x.k = y.k AND $NEAR WHERE x.n > 3) u UNION ALL " +
			"SELECT * FROM (SELECT x.n, y.m FROM a x JOIN b y ON x.k = y.k AND $NEAR WHERE y.m = 1) v",
	},
	"filter_before_join": {
		"$APPEND SELECT x.n, y.n FROM a x JOIN b y ON x.k = y.k AND $NEAR AND $SAFE " +
			"[AND 6 / (x.m - y.m) > 0 WHERE|WHERE 6 / x.m > 2 AND] y.n > 4",
		"$APPEND SELECT x.n, y.n FROM a x JOIN b y ON [x.k|x.k|2 / x.m] = y.k [|AND $NEAR] [|AND $ANY] " +
			"WHERE $ANY AND $ANY",
		"$APPEND SELECT x.n, y.n FROM a x [LEFT|RIGHT|FULL] JOIN b y ON x.k = y.k AND $NEAR AND $ANY WHERE $ANY",
		"$COUNT (SELECT x.n p, y.n q FROM a x [LEFT|RIGHT|FULL] JOIN b y ON x.k = y.k AND x.d = y.d AND $SAFE " +
			"WHERE $SAFE) u GROUP BY p, q",
		"$COUNT (SELECT x.n p, x.m q FROM a x WHERE n > 2 AND [|NOT] EXISTS (SELECT 1 FROM b y WHERE x.d = y.d " +
			"AND $SAFE [|AND $NEAR])) u GROUP BY p, q",
		"$COUNT (SELECT x.n p, z.n q FROM a x [|LEFT] JOIN b y ON x.d = y.d [|LEFT|RIGHT] JOIN b z ON z.d = x.d " +
			"AND z.k = y.k AND $SAFE WHERE $SAFE AND z.m > 0) u GROUP BY p, q",
	},
	"prune_before_join": {
		"$TEXTS CREATE VIEW v AS SELECT x.n, x.s, y.u FROM texts x JOIN texts y ON [x.d = y.d|x.s = y.u] " +
			"[|AND $NEAR] [|AND x.u < y.s] [|WHERE $ANY]; $APPEND SELECT n, $USED FROM v [||WHERE s > u]",
		"$TEXTS CREATE VIEW v AS SELECT z.n, x.s, y.u FROM texts x [|LEFT|FULL] JOIN texts y ON x.d = y.d " +
			"[|LEFT] JOIN texts z ON z.d = y.d [|AND z.s = x.s]; $COUNT (SELECT n p, $USED q FROM v) w GROUP BY p, q",
		"$TABLE CREATE VIEW v AS SELECT x.n, x.s, y.u FROM latest x [|LEFT] JOIN latest y " +
			"ON [x.k = y.id|x.id = y.id|x.s = y.s]; $COUNT (SELECT n p, $USED q FROM v) w GROUP BY p, q",
	},
	"dimensions_first": {
		"$TABLE $COUNT (SELECT x.n p, z.n q FROM latest x [||LEFT] JOIN (SELECT * FROM latest WHERE id < 2) y " +
			"ON x.k = y.id [|AND $SAFE] [|LEFT JOIN latest w ON w.id = x.id] [|LEFT] JOIN latest z ON z.id = y.k " +
			"[|WHERE $SAFE]) u GROUP BY p, q",
	},
	"filter_fact": {
		"$TABLE $COUNT (SELECT x.n p, y.n q FROM latest x [||LEFT|RIGHT] JOIN latest y ON [x.k|x.id] = y.id " +
			"[|AND $SAFE] [|LEFT JOIN latest z ON z.id = y.k] WHERE $SAFE AND x.n > 2) u GROUP BY p, q",
	},
	"narrow_join": {
		"$TABLE CREATE VIEW v AS SELECT x.*, y.m ym, y.s ys FROM latest x [|LEFT|FULL] JOIN latest y " +
			"ON [x.k = y.id|x.id = y.id|x.d = y.d]; $COUNT (SELECT n p, [ym|m] q FROM v [|WHERE ym > 0|WHERE d > 2]) w " +
			"GROUP BY p, q",
	},
	"star_join": {
		"$TABLE $COUNT (SELECT x.n p, y.n + z.n q FROM latest x [|LEFT] JOIN latest y ON x.k = y.id [|||AND $SAFE] " +
			"[|LEFT] JOIN latest z ON z.id = [x.m|x.m|x.k|y.k] [|WHERE $SAFE]) u GROUP BY p, q",
		"$TABLE INSERT INTO counted SELECT x.id, 0, y.n + z.n FROM latest x [|LEFT] JOIN latest y ON x.k = y.id " +
			"[|LEFT] JOIN (SELECT k, SUM(n) n FROM latest GROUP BY k) z ON z.k = [x.id|x.k]",
	},
	"prune_table": {
		"$TABLE INSERT INTO counted SELECT id, 0, $USED FROM latest [|WHERE m > 0]",
		"$TABLE INSERT INTO counted SELECT k, 0, [SUM($USED)|MAX(m)|COUNT(*)] FROM latest [|WHERE d > 2] GROUP BY k",
		"$TABLE $APPEND SELECT x.n, [y.m|CHAR_LENGTH(s)] FROM a x [|LEFT] JOIN latest FOR SYSTEM_TIME AS OF x.ts y " +
			"ON x.n = y.id [|; INSERT INTO counted SELECT id, 0, k FROM latest]",
	},
	"best_before_join": {
		"$APPEND SELECT x.k, x.n FROM $INPUT1 x [||LEFT] JOIN (SELECT window_end e, $BEST($VALUE1) v [|||, MAX(m) o] " +
			"FROM TUMBLE([$INPUT1|$INPUT], ts, $TEN [|, INTERVAL '3' SECOND]) GROUP BY $BOUNDS [|||, k]) y " +
			"ON x.$VALUE1 [=|=|>=|<=] v AND ts BETWEEN e - [$TEN|INTERVAL '14' SECOND] AND e [|+ INTERVAL '2' SECOND]",
		"$APPEND SELECT x.k, x.n FROM (SELECT k, $BOUNDS, $BEST($VALUE1) v FROM TUMBLE(a, ts, $TEN) [|||WHERE m > 0] " +
			"GROUP BY k, $BOUNDS) y JOIN TUMBLE($INPUT, ts, $TEN) x ON x.window_end = y.window_end " +
			"AND [x.k|x.k|x.m] = y.k [AND|WHERE] v = x.$VALUE1",
		"$COUNT (SELECT x.k p, x.n q FROM ($SUMS1) x JOIN (SELECT window_end e, $BEST(n) v " +
			"FROM ([$SUMS1|$SUMS1|$SUMS]) s GROUP BY window_end) y " +
			"ON x.window_end = e AND x.n [=|>=|<=] v) u GROUP BY p, q",
	},
}

var (
	ruleChoice = regexp.MustCompile(`\[[^\[\]]*\]`)
	ruleWord   = regexp.MustCompile(`\$[A-Z]+1?`)
)

// spellOut replaces each [a|b] by one of its parts, and each $WORD by its entry in ruleWords.
func spellOut(random *rand.Rand, text string) string {
	for ruleChoice.MatchString(text) {
		text = ruleChoice.ReplaceAllStringFunc(text, func(choice string) string {
			parts := strings.Split(choice[1:len(choice)-1], "|")
			return parts[random.IntN(len(parts))]
		})
	}

	chosen := map[string]string{}
	return ruleWord.ReplaceAllStringFunc(text, func(word string) string {
		name, repeats := strings.CutSuffix(word[1:], "1")
		if !repeats || chosen[word] == "" {
			chosen[word] = spellOut(random, ruleWords[name])
		}
		return chosen[word]
	})
}

func ruleScript(random *rand.Rand, policy, queries string) string {
	onError, _, _ := strings.Cut(policy, ", 'weir.on_late'")
	policies := strings.NewReplacer("@policy", policy, "@errors", onError)
	return fmt.Sprintf(ruleTables, policy) + "CREATE VIEW some_rows AS SELECT * FROM a WHERE n <> 8;\n" +
		policies.Replace(spellOut(random, queries)) + ";\n"
}

// ruleRecords returns records with ties, nulls and wrong types. Some are late, some are tombstones, and
// many lie on the edge of a window.
func ruleRecords(random *rand.Rand, count int) (all []record.Record) {
	odd := func(value any) any {
		if n := random.IntN(16); n < 2 {
			return []string{"null", `"x"`}[n]
		}
		return value
	}

	for i := range count {
		at := 1000*(100+i/2-random.IntN(3)) - random.IntN(4)/3
		if random.IntN(10) == 0 {
			at -= 1000 * random.IntN(15)
		}

		r := record.Record{Partition: random.Int32N(2), Timestamp: int64(at)}
		if random.IntN(30) > 0 {
			r.Value = fmt.Appendf(nil, `{"k":%v,"n":%v,"m":%v,"d":%v,"ts":%d,"id":%d,"s":%q,"u":%q}`,
				odd(random.IntN(3)), odd(random.IntN(9)), odd(random.IntN(3)), odd(float64(random.IntN(24))/2), at,
				rowID(i, r), strings.Repeat("x", 50+i%4), strings.Repeat("x", 50+i%7))
		}
		all = append(all, r)
	}
	return all
}

// rowID keeps each row of a table in one partition.
func rowID(index int, r record.Record) int { return 2*(index%5) + int(r.Partition) }

// withTableKeys gives the results of ruleRecords the keys that $TABLE needs.
func withTableKeys(records []record.Record) []record.Record {
	for i, r := range records {
		records[i].Key = fmt.Appendf(nil, `{"id":%d}`, rowID(i, r))
	}
	return records
}

// ruleJob is a job over ruleTables.
type ruleJob struct {
	*offline.Job
	t *testing.T
}

func startRuleJob(t *testing.T, script string, o offline.Options) ruleJob {
	o.Graph = load(t, "job.sql", script).Graph
	return startRuleGraph(t, o)
}

func startRuleGraph(t *testing.T, o offline.Options) ruleJob {
	o.Partitions, o.Groups, o.Start = topology.Partitions{"a": 2}, 4, time.Unix(1000, 0)

	job, err := offline.Start(o)
	must(t, err)
	return ruleJob{job, t}
}

func (j ruleJob) send(records []record.Record) {
	for _, r := range records {
		_, err := j.Append("a", r)
		must(j.t, err)
	}
}

func (j ruleJob) commit(records []record.Record) {
	j.send(records)
	must(j.t, j.Commit(j.t.Context()))
}

// crash takes a checkpoint at a random moment, works on, and restores it with other subtasks.
func (j ruleJob) crash() {
	o := j.Options()
	must(j.t, j.Step(j.t.Context(), o.Random.IntN(20)))
	must(j.t, j.Checkpoint(j.t.Context()))
	must(j.t, j.Step(j.t.Context(), o.Random.IntN(10)))

	o.Subtasks = 1 + o.Random.IntN(3)
	must(j.t, j.Restart(o))
}

func (j ruleJob) edit(graph *topology.Graph) error {
	o := j.Options()
	o.Graph, o.FirstForms = graph, false
	return j.Restart(o)
}

// finish ends the input, and returns all results and dead letters, sorted.
func (j ruleJob) finish() []string {
	j.End()
	j.commit(nil)

	rows := slices.Collect(maps.Values(compactedTopic(j.Job, "counted")))
	for _, topic := range []string{"appended", "letters"} {
		for _, r := range j.Output(topic) {
			rows = append(rows, topic+" "+string(r.Value))
		}
	}
	return slices.Sorted(slices.Values(rows))
}

// savedWork reports whether an operator to which a rule applies has got fewer records than in plain.
func (j ruleJob) savedWork(rule string, plain ruleJob) bool {
	for _, note := range j.Options().Graph.Explain().Rules {
		if note.Rule == rule && j.recordsInto(note.Node) < plain.recordsInto(note.Node) {
			return true
		}
	}
	return false
}

// savedBytes reports whether a step to which a rule applies stores less than in plain.
func (j ruleJob) savedBytes(rule string, plain ruleJob) bool {
	for _, note := range j.Options().Graph.Explain().Rules {
		if note.Rule == rule && j.storedBytes(note.Node) < plain.storedBytes(note.Node) {
			return true
		}
	}
	return false
}

// storedBytes measures the values in the state of an operator or of a source.
func (j ruleJob) storedBytes(owner string) (size int) {
	state := j.State()
	for _, e := range slices.Concat(state[owner], state[owner+".rows"]) {
		size += len(e.Value)
	}
	return size
}

// recordsInto counts the input of a step in the first subtask.
func (j ruleJob) recordsInto(step string) int64 {
	i := slices.IndexFunc(j.Plan().Steps, func(s topology.Step) bool { return s.Name == step })
	if i < 0 {
		return 0
	}
	return j.Stats(0).Steps[i].RecordsIn.Load()
}

func wantRuleRows(t *testing.T, got, want []string) {
	t.Helper()
	surplus := map[string]int{}
	for _, row := range got {
		surplus[row]++
	}
	for _, row := range want {
		surplus[row]--
	}

	maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 })
	if len(surplus) > 0 {
		t.Errorf("the rules add and remove these of %d rows: %.600s", len(want), fmt.Sprint(surplus))
	}
}
