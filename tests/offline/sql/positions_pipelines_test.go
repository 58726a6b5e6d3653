package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// eventPipeline is a pipeline file over the events of parcels. Its parts add to the three sections.
type eventPipeline struct{ sources, operators, sinks string }

func (p eventPipeline) load(t *testing.T) offline.Options {
	return load(t, "job.yaml", fmt.Sprintf("{version: 1, job: j, sources: {s: {topic: a, format: json}%s}, "+
		"operators: {once: {from: s, key: event, deduplicate: {within: 1h}}%s}, sinks: {%s}}",
		p.sources, p.operators, p.sinks))
}

func (p eventPipeline) start(t *testing.T, seed uint64) *eventJob {
	return startEventPipeline(t, p.load(t), seed)
}

func startEventPipeline(t *testing.T, o offline.Options, seed uint64) *eventJob {
	random := rand.New(rand.NewPCG(seed, 0))
	o.Partitions, o.Random = topology.Partitions{"a": eventPartitions, "kept": 1 + random.IntN(4)}, random
	o.Subtasks, o.Unaligned, o.Groups = 3, random.IntN(2) == 0, 12
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return &eventJob{Job: job, t: t, random: random}
}

var upsertByEvent = eventChain{steps: []eventStep{byEvent}, pick: eventPicks["upsert"]}

// The second input has rows, which a step encodes, and the first has JSON.
func TestTheOrderOfAPartitionDecidesBetweenTheInputsOfASink(t *testing.T) {
	for seed := range uint64(6) {
		j := eventPipeline{
			operators: `, near: {from: once, filter: "depot < 3"}, far: {from: once, filter: "depot >= 3"},
                first: {from: near, key: id, set: {k: id}}, second: {from: far, key: id, map: {k: id, n: n}}`,
			sinks: "kept: {from: [first, second], topic: kept, keep_positions: 1h}",
		}.start(t, seed)
		for range 3 {
			j.send(40)
			j.crash()
		}
		if wrong := j.wrongRows(upsertByEvent); wrong != nil {
			t.Fatalf("seed %d: %q", seed, wrong)
		}
	}
}

// Such a sink chooses key groups that the state of a shared step would refuse.
func TestEachInputOfASinkWithAPartitionerKeepsItsOwnOrder(t *testing.T) {
	j := eventPipeline{
		operators: `, low: {from: once, filter: "id < 9"}, high: {from: once, filter: "id >= 9"},
            first: {from: low, key: id, set: {k: id}}, second: {from: high, key: id, map: {k: id, n: n}}`,
		sinks: "kept: {from: [first, second], topic: kept, keep_positions: 1h, partitioner: crc32}",
	}.start(t, 1)
	j.send(100)
	if wrong := j.wrongRows(upsertByEvent); wrong != nil {
		t.Errorf("%q", wrong)
	}
}

func TestAFirstRowPassesOnceToASinkWithoutPositions(t *testing.T) {
	j := eventPipeline{
		operators: ", first: {from: once, key: id, deduplicate: {within: forever}}",
		sinks:     "kept: {from: first, topic: kept, keep_positions: 0s}",
	}.start(t, 1)
	j.send(200)
	must(t, j.Finish(t.Context()))
	if records, keys := len(j.Output("kept")), len(compactedTopic(j.Job, "kept")); records != keys || keys == 0 {
		t.Errorf("got %d records for %d keys", records, keys)
	}
}

// The new query leaves out the last event of some parcels, whose positions the sink has stored.
func TestANewSourceIsNotOvertakenByTheRecordsOfAFormerOne(t *testing.T) {
	const rows = ", rows: {from: once, key: id, map: {k: id, n: n}}"
	j := eventPipeline{operators: rows, sinks: "kept: {from: rows, topic: before, keep_positions: 1h}"}.start(t, 1)
	j.send(100)
	must(t, j.Commit(t.Context()))

	o := j.Options()
	o.Graph = eventPipeline{
		sources: ", again: {topic: a, format: json}",
		operators: rows + `, anew: {from: again, key: event, deduplicate: {within: 1h}},
            some: {from: anew, filter: "depot != 4"}, fewer: {from: some, key: id, map: {k: id, n: n}}`,
		sinks: "kept: {from: fewer, topic: kept, keep_positions: 1h}, other: {from: rows, topic: before}",
	}.load(t).Graph
	must(t, j.Restart(o))
	if wrong := j.wrongRows(eventChain{steps: []eventStep{byEvent, filtered}, pick: eventPicks["upsert"]}); wrong != nil {
		t.Errorf("%q", wrong)
	}
}

func TestThePositionsOfAPipelineFileExpire(t *testing.T) {
	const sink = "kept: {from: rows, topic: kept, keep_positions: 1h}"
	for name, p := range map[string]eventPipeline{
		"one source":            {"", ", rows: {from: once, key: id, map: {k: id}}", sink},
		"beside a quiet source": {", b: {topic: b, format: json}", ", rows: {from: [once, b], key: id, map: {k: id}}", sink},
	} {
		j := p.start(t, 1)
		j.send(100)
		for i := range 8 {
			must(t, j.Commit(t.Context()))
			j.Wait(time.Hour / 4)
			for partition := range int32(eventPartitions) {
				_, err := j.Append("a", record.Record{
					Value:     fmt.Appendf(nil, `{"event":%d,"id":1000}`, 1000+10*i+int(partition)),
					Partition: partition, Timestamp: j.Now().UnixMilli(),
				})
				must(t, err)
			}
		}
		must(t, j.Commit(t.Context()))

		keys := 0
		for _, e := range j.State()["sink.kept.positions"] {
			keys += min(len(e.Key), 1)
		}
		if keys != 1 {
			t.Errorf("%s: %d keys have positions", name, keys)
		}
	}
}

// A rebuild compares these options with the stored ones, and replays each query that differs.
func TestPositionsDoNotCountAsAChangeOfTheQuery(t *testing.T) {
	var options []string
	for _, setting := range []string{acceptsArrival, ""} {
		g := load(t, "job.sql", setting+keepsAnHour+upsertByEvent.script()).Graph
		options = append(options, topology.QueryOptions(g, "kept"))
	}
	if len(slices.Compact(options)) != 1 {
		t.Errorf("got %q", options)
	}
}

func TestAnUpsertTableThatSpreadsItsKeysComparesNoPositions(t *testing.T) {
	spread := strings.NewReplacer("'topic' = 'kept'", "'topic' = 'kept', 'weir.partitioner' = 'round_robin'")
	for _, setting := range []string{acceptsArrival, ""} {
		g := load(t, "job.sql", setting+keepsAnHour+spread.Replace(upsertByEvent.script())).Graph
		if steps := topology.PositionSteps(g); len(steps) > 0 {
			t.Errorf("%s: got the steps %q", setting, steps)
		}
	}
}

// Each event goes to one of two topics, in which its parcel then has a row of its own.
func TestTheOrderOfAPartitionDecidesInEachTopicOfASink(t *testing.T) {
	script := strings.NewReplacer(
		"kept (k INT PRIMARY KEY, n INT)", "kept (k INT PRIMARY KEY, n INT, topic STRING METADATA)",
		"'topic' = 'kept'", "'topic' = 'kept;others'",
		"SELECT id, n FROM", "SELECT id, n, IF(depot = 4, 'others', 'kept') FROM",
	).Replace(keepsAnHour + upsertByEvent.script())
	for seed := range uint64(6) {
		j := startEvents(t, script, rand.New(rand.NewPCG(seed, 0)))
		for range 3 {
			j.send(40)
			j.crash()
		}
		if wrong := j.wrongRows(eventChain{steps: []eventStep{byEvent, filtered}, pick: eventPicks["upsert"]}); wrong != nil {
			t.Fatalf("seed %d: %q", seed, wrong)
		}
	}
}

// The join needs the versions of the table in the order of time, and the sink gets them at once.
func TestTheOrderOfAPartitionDecidesInATableWithASortedCopy(t *testing.T) {
	const timed = `{topic: %s, format: json, on_late: drop, time: {from: timestamp, disorder: 5m, order: on_demand}}`
	text := fmt.Sprintf(`{version: 1, job: j, sources: {s: %s, asked: %s}, operators: {
        once: {from: s, key: event, deduplicate: {within: forever}, order: arrival},
        rows: {from: once, key: id, map: {k: id, n: n}, table: true},
        joined: {from: asked, key: id, join: {with: rows, at: as_of, select: {n: right.n}}}},
      sinks: {kept: {from: rows, topic: kept}, other: {from: joined, topic: other}}}`,
		fmt.Sprintf(timed, "a"), fmt.Sprintf(timed, "b"))

	for seed := range uint64(3) {
		j := startEventPipeline(t, load(t, "job.yaml", text), seed)
		if !slices.ContainsFunc(j.Plan().Steps, func(st topology.Step) bool { return st.Name == "rows.rows.sorted" }) {
			t.Fatal("the table has no sorted copy")
		}
		j.send(100)
		j.crash()
		if wrong := j.wrongRows(upsertByEvent); wrong != nil {
			t.Fatalf("seed %d: %q", seed, wrong)
		}
	}
}

// A parcel has at most one first row, because its events lie close together.
func TestAFirstRowReplacesNoLaterRowOfAnotherStatement(t *testing.T) {
	chain := eventChain{steps: []eventStep{byEvent}, pick: eventPick{query: `SELECT k, n FROM
		(SELECT KEY AS k, n FROM @ WHERE MOD(event, 24) = 0)
		QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME()) = 1;
		INSERT INTO kept SELECT KEY, n FROM @ WHERE MOD(event, 24) <> 0`}}
	for seed := range uint64(6) {
		j := startEvents(t, keepsForever+chain.script(), rand.New(rand.NewPCG(seed, 0)))
		j.send(200)
		j.crash()
		if wrong := j.wrongRows(chain); wrong != nil {
			t.Fatalf("seed %d: %q", seed, wrong)
		}
	}
}
