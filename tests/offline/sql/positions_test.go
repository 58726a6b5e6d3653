package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The tests of this file pass the events of parcels through steps with other keys, and expect the rows
// that reading each partition in its order gives.

// parcelEvent is a row of the table events, and of each view over it. Event identifies it.
type parcelEvent struct {
	Event int  `json:"event"`
	ID    int  `json:"id"`
	Depot int  `json:"depot"`
	N     *int `json:"n"`

	partition int
}

const (
	eventPartitions, eventDepots = 3, 7

	parcelEventTables = `SET 'pipeline.name' = 'job';
CREATE TABLE v0 (event INT, id INT, depot INT, n INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'a');
CREATE TABLE depots (id INT PRIMARY KEY, hub INT)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = 'depots');
CREATE TABLE kept (k INT PRIMARY KEY, n INT)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = 'kept');
`
	keepsForever, keepsAnHour = "SET 'table.exec.state.ttl' = '0';", "SET 'table.exec.state.ttl' = '1 h';"
)

func withDeclaredKey(script string) string {
	return strings.Replace(script, "'topic' = 'a'", "'topic' = 'a', 'key.format' = 'json', 'key.fields' = 'id'", 1)
}

// eventStep is a view over the one before it, @, with the same computation in Go.
type eventStep struct {
	query string
	apply func([]parcelEvent) []parcelEvent
}

var (
	byEvent = eventStep{
		"SELECT * FROM @ QUALIFY ROW_NUMBER() OVER (PARTITION BY event ORDER BY PROCTIME()) = 1",
		func(in []parcelEvent) []parcelEvent {
			seen := map[int]bool{}
			return slices.DeleteFunc(in, func(e parcelEvent) (repeats bool) {
				repeats, seen[e.Event] = seen[e.Event], true
				return repeats
			})
		},
	}
	byDepot = eventStep{
		"SELECT event, e.id, hub AS depot, n FROM @ e JOIN depots FOR SYSTEM_TIME AS OF PROCTIME() d ON d.id = depot",
		func(in []parcelEvent) []parcelEvent {
			for i := range in {
				in[i].Depot = hubOf(in[i].Depot)
			}
			return in
		},
	}
	inParts = eventStep{
		"SELECT event * 3 + part AS event, id, MOD(depot + part, 7) AS depot, n * 3 + part AS n " +
			"FROM @ CROSS JOIN UNNEST(ARRAY[2, 0, 1]) u (part)",
		func(in []parcelEvent) (out []parcelEvent) {
			for _, e := range in {
				for _, part := range []int{2, 0, 1} {
					row := parcelEvent{e.Event*3 + part, e.ID, (e.Depot + part) % 7, nil, e.partition}
					if e.N != nil {
						row.N = new(*e.N*3 + part)
					}
					out = append(out, row)
				}
			}
			return out
		},
	}
	inHalves = eventStep{
		"SELECT * FROM @ WHERE depot < 3 UNION ALL SELECT * FROM @ WHERE depot >= 3",
		func(in []parcelEvent) []parcelEvent { return in },
	}
	filtered = eventStep{
		"SELECT * FROM @ WHERE depot <> 4",
		func(in []parcelEvent) []parcelEvent {
			return slices.DeleteFunc(in, func(e parcelEvent) bool { return e.Depot == 4 })
		},
	}
)

func hubOf(depot int) int { return (3*depot + 1) % eventDepots }

// eventPick is a query that keeps one value of n for each key, KEY.
type eventPick struct {
	query           string
	first, notNulls bool
}

const rankedByArrival = "SELECT k, n FROM (SELECT KEY AS k, n FROM @) " +
	"QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME() %s) = 1"

var eventPicks = map[string]eventPick{
	"upsert":      {query: "SELECT KEY, n FROM @"},
	"last row":    {query: fmt.Sprintf(rankedByArrival, "DESC")},
	"first row":   {query: fmt.Sprintf(rankedByArrival, "ASC"), first: true},
	"LAST_VALUE":  {query: "SELECT KEY, LAST_VALUE(n) FROM @ GROUP BY KEY", notNulls: true},
	"FIRST_VALUE": {query: "SELECT KEY, FIRST_VALUE(n) FROM @ GROUP BY KEY", first: true, notNulls: true},
}

// eventChain is a job: some steps, and a pick by the parcel, or by a key that spans the partitions.
type eventChain struct {
	steps []eventStep
	pick  eventPick
	spans bool
}

func (c eventChain) script() string {
	script := parcelEventTables
	for i, s := range c.steps {
		script += fmt.Sprintf("CREATE VIEW v%d AS %s;\n", i+1, strings.ReplaceAll(s.query, "@", fmt.Sprint("v", i)))
	}
	key := "id"
	if c.spans {
		key = "id / 3"
	}
	return script + "INSERT INTO kept " +
		strings.NewReplacer("@", fmt.Sprint("v", len(c.steps)), "KEY", key).Replace(c.pick.query)
}

// allowed returns, for each key, the value that each of its partitions picks.
func (c eventChain) allowed(events []parcelEvent) map[int]map[int]*int {
	events = slices.Clone(events)
	for _, s := range c.steps {
		events = s.apply(events)
	}

	picked := map[int]map[int]*int{}
	for _, e := range events {
		key := e.ID
		if c.spans {
			key /= 3
		}
		if picked[key] == nil {
			picked[key] = map[int]*int{}
		}
		if _, has := picked[key][e.partition]; !(has && c.pick.first) && !(e.N == nil && c.pick.notNulls) {
			picked[key][e.partition] = e.N
		}
	}
	return picked
}

// eventJob is a running script, with the events that it has got.
type eventJob struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	events []parcelEvent
}

func startEvents(t *testing.T, script string, random *rand.Rand) *eventJob {
	o := load(t, "job.sql", script)
	o.Partitions, o.Random = topology.Partitions{"a": eventPartitions, "kept": 1 + random.IntN(4)}, random
	o.Subtasks, o.Unaligned, o.Groups = 2+random.IntN(3), random.IntN(2) == 0, 12
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)

	for id := 0; id < eventDepots && strings.Contains(script, "JOIN depots"); id++ {
		_, err := job.Append("depots", record.Record{
			Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"hub":%d}`, id, hubOf(id)),
		})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	return &eventJob{Job: job, t: t, random: random}
}

// send appends events, a few for each parcel. Some repeat an earlier one, and the timestamps of all are
// out of order.
func (j *eventJob) send(count int) {
	for range count {
		e := parcelEvent{Event: len(j.events), Depot: j.random.IntN(eventDepots)}
		e.ID = e.Event/4 + j.random.IntN(eventPartitions)
		e.partition = e.ID % eventPartitions
		if j.random.IntN(4) > 0 {
			e.N = new(e.Event)
		}
		if len(j.events) > 0 && j.random.IntN(8) == 0 {
			e = j.events[j.random.IntN(len(j.events))]
		}
		j.events = append(j.events, e)

		value, err := json.Marshal(e)
		must(j.t, err)
		_, err = j.Append("a", record.Record{
			Key: fmt.Appendf(nil, `{"id":%d}`, e.ID), Value: value, Partition: int32(e.partition),
			Timestamp: j.Now().UnixMilli() - j.random.Int64N(120_000),
		})
		must(j.t, err)
	}
}

// crash takes a checkpoint at a random moment, works on, and restores it with other subtasks.
func (j *eventJob) crash() {
	ctx, o := j.t.Context(), j.Options()
	must(j.t, j.Step(ctx, j.random.IntN(30)))
	must(j.t, j.Checkpoint(ctx))
	must(j.t, j.Step(ctx, j.random.IntN(10)))

	o.Subtasks = 1 + j.random.IntN(4)
	if !j.HasInFlight() {
		o.Groups = 12 * (1 + j.random.IntN(3))
	}
	must(j.t, j.Restart(o))
}

// edit commits all input, and continues with another script.
func (j *eventJob) edit(script string) {
	must(j.t, j.Commit(j.t.Context()))
	o := j.Options()
	o.Graph = load(j.t, "job.sql", script).Graph
	must(j.t, j.Restart(o))
}

// wrongRows ends the input, and describes the rows of the output that c does not allow.
func (j *eventJob) wrongRows(c eventChain) (wrong []string) {
	must(j.t, j.Finish(j.t.Context()))
	allowed, rows := c.allowed(j.events), compactedTopic(j.Job, "kept")
	if len(rows) != len(allowed) {
		return []string{fmt.Sprintf("got %d rows, want %d", len(rows), len(allowed))}
	}

	for _, text := range rows {
		var row struct {
			K int
			N *int
		}
		must(j.t, json.Unmarshal([]byte(text), &row))
		isPicked := row.N == nil && len(allowed[row.K]) == 0
		for _, n := range allowed[row.K] {
			isPicked = isPicked || reflect.DeepEqual(n, row.N)
		}
		if !isPicked {
			want, _ := json.Marshal(allowed[row.K])
			wrong = append(wrong, fmt.Sprintf("got %s, want by partition %s", text, want))
		}
	}
	return wrong
}

func randomEventChain(random *rand.Rand, pick eventPick) eventChain {
	c := eventChain{pick: pick, spans: random.IntN(4) == 0}
	// One step has state, because a stateless job compares no positions.
	c.steps = []eventStep{[]eventStep{byEvent, byDepot}[random.IntN(2)]}
	for range random.IntN(4) {
		step := []eventStep{byEvent, byDepot, inParts, inHalves, filtered}[random.IntN(5)]
		c.steps = slices.Insert(c.steps, random.IntN(len(c.steps)+1), step)
	}
	return c
}

// withRandomSettings adds settings and declarations, none of which changes the rows.
func withRandomSettings(random *rand.Rand, script string) string {
	script = []string{keepsForever, keepsAnHour}[random.IntN(2)] + script
	if random.IntN(3) == 0 {
		script = withDeclaredKey(script)
	}
	if random.IntN(3) == 0 {
		script = strings.Replace(script, "depot INT, n INT)", "depot INT, n INT, "+
			"ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)", 1)
	}
	if random.IntN(4) == 0 {
		script = "SET 'table.exec.mini-batch.enabled' = 'true';" + script
	}
	return script
}

func TestTheOrderOfAPartitionDecidesBehindRandomSteps(t *testing.T) {
	picks := maps.Clone(eventPicks)
	picks["two statements"] = eventPick{
		query: "SELECT KEY, n FROM @ WHERE depot < 3; INSERT INTO kept SELECT KEY, n FROM @ WHERE depot >= 3",
	}
	for name, pick := range picks {
		t.Run(name, func(t *testing.T) {
			for seed := range testrun.Seeds(t, 60) {
				random := rand.New(rand.NewPCG(seed, uint64(len(pick.query))))
				chain := randomEventChain(random, pick)
				script := withRandomSettings(random, chain.script())

				j := startEvents(t, script, random)
				for range 1 + random.IntN(3) {
					j.send(40)
					j.crash()
				}
				if wrong := j.wrongRows(chain); wrong != nil {
					t.Fatalf("seed %d: %q\n%s", seed, wrong, script)
				}
			}
		})
	}
}

// This also shows that the schedules of the tests do let records overtake each other.
func TestAScriptThatAcceptsArrivalComparesNoPositions(t *testing.T) {
	for name, pick := range eventPicks {
		chain := eventChain{steps: []eventStep{byEvent}, pick: pick}
		j := startEvents(t, acceptsArrival+keepsForever+chain.script(), rand.New(rand.NewPCG(1, 0)))
		j.send(200)
		if j.wrongRows(chain) == nil {
			t.Errorf("%s: all rows follow the order of their partition", name)
		}
	}
}

func TestStateWithoutPositionsContinuesWithThemAndBack(t *testing.T) {
	for name, pick := range eventPicks {
		chain := eventChain{steps: []eventStep{byEvent, byDepot}, pick: pick}
		script := keepsForever + chain.script()
		j := startEvents(t, acceptsArrival+script, rand.New(rand.NewPCG(2, 0)))
		for _, next := range []string{script, acceptsArrival + script, script} {
			for range 5 { // one by one, so that none overtakes
				j.send(1)
				must(t, j.Commit(t.Context()))
			}
			j.edit(next)
		}
		j.send(100)
		if wrong := j.wrongRows(chain); wrong != nil {
			t.Errorf("%s: %q", name, wrong)
		}
	}
}

func TestOnlyAJobThatCanReorderAKeyStoresPositions(t *testing.T) {
	step := func(query string) eventStep { return eventStep{query: query} }
	byParcel := step(strings.Replace(byEvent.query, "BY event", "BY id", 1))
	ownDepot := step(strings.Replace(byDepot.query, "d.id = depot", "d.id = e.id", 1))
	lagBy := func(key string) eventStep {
		return step("SELECT event, id, depot, LAG(n, 1, 0) OVER (PARTITION BY " + key +
			" ORDER BY PROCTIME()) AS n FROM @")
	}

	for _, c := range []struct {
		name         string
		steps        []eventStep
		declared     bool
		pick         string
		wantPosition bool
	}{
		{"no step", nil, false, "", false},
		{"stateless steps", []eventStep{filtered, inParts}, false, "", false},
		{"a stateless union", []eventStep{inHalves}, false, "upsert", false},
		{"steps by the same key", []eventStep{byParcel, inParts, ownDepot, lagBy("id")}, false, "", false},
		{"a lookup that keeps the order", []eventStep{byDepot}, true, "", false},
		{"rows that reflect several records", []eventStep{byEvent, lagBy("id")}, false, "", false},
		{"a lookup", []eventStep{byDepot}, false, "", true},
		{"an OVER by another key", []eventStep{lagBy("depot")}, false, "", true},
	} {
		for name, pick := range eventPicks {
			if c.pick != "" && c.pick != name {
				continue
			}
			script := keepsForever + eventChain{steps: c.steps, pick: pick}.script()
			if c.declared {
				script = withDeclaredKey(script)
			}
			if got := storesPositions(t, script); got != c.wantPosition {
				t.Errorf("%s, %s: the job stores positions: %t", c.name, name, got)
			}
		}
	}
}

// storesPositions reports whether the state of a script depends on the offset of its only record.
func storesPositions(t *testing.T, script string) bool {
	var states []string
	for _, skipped := range []int{0, 1} {
		j := startEvents(t, script, rand.New(rand.NewPCG(3, 0)))
		for range skipped {
			_, err := j.Append("a", record.Record{Key: []byte(`{"id":1}`)})
			must(t, err)
		}
		_, err := j.Append("a", record.Record{
			Key: []byte(`{"id":1}`), Value: []byte(`{"event":1,"id":1,"depot":1,"n":1}`), Timestamp: j.Now().UnixMilli(),
		})
		must(t, err)
		must(t, j.Commit(t.Context()))

		var entries []string
		for step, stored := range j.State() {
			for _, e := range stored {
				entries = append(entries, fmt.Sprint(step, e))
			}
		}
		states = append(states, fmt.Sprint(slices.Sorted(slices.Values(entries))))
	}
	return states[0] != states[1]
}

func TestPositionsExpire(t *testing.T) {
	for _, c := range []struct {
		settings string
		step     eventStep
		period   time.Duration
	}{{keepsAnHour, byEvent, time.Hour}, {keepsAnHour, byDepot, time.Hour}, {keepsForever, byDepot, 24 * time.Hour}} {
		chain := eventChain{steps: []eventStep{c.step}, pick: eventPicks["upsert"]}
		j := startEvents(t, c.settings+chain.script(), rand.New(rand.NewPCG(4, 0)))
		keysAfter := func(quarters int) (keys int) {
			for i := range quarters {
				j.Wait(c.period / 4)
				for partition := range int32(eventPartitions) {
					_, err := j.Append("a", record.Record{
						Value:     fmt.Appendf(nil, `{"event":%d,"id":1000,"depot":1}`, -1000*quarters-10*i-int(partition)),
						Partition: partition, Timestamp: j.Now().UnixMilli(),
					})
					must(t, err)
				}
				must(t, j.Commit(t.Context()))
			}
			for _, e := range j.State()["sink.kept.positions"] {
				keys += min(len(e.Key), 1)
			}
			return keys
		}

		j.send(100)
		must(t, j.Commit(t.Context()))
		if before, after := keysAfter(2), keysAfter(4); before != len(chain.allowed(j.events))+1 || after != 1 {
			t.Errorf("%s%s: %d keys have positions within the period, and %d after it",
				c.settings, c.step.query, before, after)
		}
	}
}

// The keys come from headers, which a tombstone has too.
func TestADeleteNeitherOvertakesNorIsOvertaken(t *testing.T) {
	const pipeline = `{version: 1, job: j, sources: {s: {topic: a, format: json}},
	  operators: {
	    once: {from: s, key: "headers.event", deduplicate: {within: forever}},
	    rows: {from: once, key: "headers.id", filter: "true" %s}},
	  sinks: {kept: {from: rows, topic: kept %s}}}`

	for _, text := range []string{
		fmt.Sprintf(pipeline, ", table: true", ""), fmt.Sprintf(pipeline, "", ", keep_positions: 1h"),
	} {
		random := rand.New(rand.NewPCG(5, 0))
		o := load(t, "job.yaml", strings.ReplaceAll(text, "\t", " "))
		o.Subtasks, o.Random, o.Unaligned = 4, random, true
		job, err := offline.Start(o)
		must(t, err)

		j, want := eventJob{Job: job, t: t, random: random}, map[string]string{}
		for event := range 300 {
			id := fmt.Sprint(event/10, "-", random.IntN(3))
			r := record.Record{Value: fmt.Appendf(nil, `{"n":%d}`, event), Headers: []record.Header{
				{Key: []byte("event"), Value: fmt.Append(nil, event)}, {Key: []byte("id"), Value: []byte(id)},
			}}
			want[id] = string(r.Value)
			if random.IntN(2) == 0 {
				r.Value = nil
				delete(want, id)
			}
			_, err := j.Append("a", r)
			must(t, err)
			if event%75 == 74 {
				j.crash()
			}
		}
		must(t, j.Finish(t.Context()))
		if got := compactedTopic(job, "kept"); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\ngot  %v\nwant %v", text, got, want)
		}
	}
}

func TestAFirstRowThatIsCountedPassesOnce(t *testing.T) {
	first := eventStep{query: strings.Replace(byEvent.query, "BY event", "BY id", 1)}
	count := eventPick{query: "SELECT KEY, CAST(COUNT(*) AS INT) FROM @ GROUP BY KEY"}
	j := startEvents(t, keepsForever+eventChain{steps: []eventStep{byEvent, first}, pick: count}.script(),
		rand.New(rand.NewPCG(1, 0)))
	j.send(200)
	must(t, j.Finish(t.Context()))

	rows := slices.Collect(maps.Values(compactedTopic(j.Job, "kept")))
	if len(rows) == 0 || slices.ContainsFunc(rows, func(row string) bool { return !strings.HasSuffix(row, `"n":1}`) }) {
		t.Errorf("got %v", rows)
	}
}

func TestPositionsEndTheWarningForADeclaredKey(t *testing.T) {
	for name, pick := range eventPicks {
		for _, steps := range [][]eventStep{{byEvent}, {byEvent, byDepot}} {
			script := keepsForever + eventChain{steps: steps, pick: pick}.script()
			wantWarning(t, script, "if a key has records in several partitions")

			c, err := config.ParseWith("job.sql", []byte(withDeclaredKey(script)), nil)
			must(t, err)
			// Whether a first row can be corrected depends on its readers.
			if got := fmt.Sprint(c.Warnings); strings.Contains(got, "keeps for a key") || strings.Contains(got, name) {
				t.Errorf("%s has the warnings %s", name, got)
			}
		}
	}
}
