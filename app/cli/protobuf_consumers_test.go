package cli

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/tests/kafkatest"
)

// These tests run the jobs of two public services: GoFlow2's sums of network flows, and Jaeger's
// dependencies between services. The records have the field numbers of those services.

var firstEvent = time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)

func numberField(number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), value)
}

func bytesField(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

// runThroughAKill runs a job over records, and kills it when its first results are committed. The
// topic out must then get exactly the values in want.
func (r *rig) runThroughAKill(command, args []string, in, out string, records []kafkatest.Record, want []string) {
	r.t.Helper()
	r.kafka.CreateExactTopic(in, 2)
	r.kafka.CreateExactTopic(out, 2)
	command = slices.Concat([]string{
		"env", "WEIR__KAFKA__BROKERS=" + r.kafka.Brokers()[0], "WEIR__STATE__DIR=" + r.state,
		"WEIR__CHECKPOINT__STORE=file://" + r.store, "WEIR__CHECKPOINT__INTERVAL=100ms", "WEIR__HTTP__LISTEN=127.0.0.1:0",
	}, command)
	await := func(count int) (values []string) {
		r.kafka.Until("the results", func(context.Context) error {
			values = nil
			for _, result := range r.kafka.ReadCommitted(out) {
				values = append(values, string(result.Value))
			}
			if len(values) < count {
				return fmt.Errorf("got %d of %d\n%s", len(values), count, r.logged())
			}
			return nil
		})
		return values
	}

	third := len(records) / 3
	r.kafka.Produce(in, records[:third]...)
	r.startUnder(command, args...)
	await(1)
	r.kafka.Produce(in, records[third:2*third]...)
	if err := r.instance.Kill(); err != nil {
		r.t.Fatal(err)
	}
	r.kafka.Produce(in, records[2*third:]...)
	r.startUnder(command, args...)

	if got := await(len(want)); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		r.t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestTheRecipeForFlowsRunsFromVariablesThroughAKill(t *testing.T) {
	r := newRig(t)
	page, err := os.ReadFile("../../docs/sql/cookbook.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(page), "-- flows.sql\n")
	script, _, _ = strings.Cut(script, "```")

	var records []kafkatest.Record
	add := func(partition int, at time.Time, from, to, size uint64) {
		message := slices.Concat(numberField(1, 4), bytesField(6, []byte{10, 0, 0, 1}), numberField(9, size),
			numberField(14, from), numberField(15, to), numberField(110, uint64(at.UnixNano())))
		records = append(records, kafkatest.Record{Partition: int32(partition), Value: protowire.AppendBytes(nil, message)})
	}
	random, systems := rand.New(rand.NewPCG(1, 2)), []uint64{0, 64500, 4200000000}
	sums, counts := map[string]*big.Int{}, map[string]int{}
	for i := range 3000 {
		at := firstEvent.Add(time.Duration(i)*time.Second + time.Duration(random.Int64N(20e9)))
		from, to, size := systems[random.IntN(3)], systems[random.IntN(3)], random.Uint64()>>random.IntN(64)
		add(i%2, at, from, to, size)

		group := fmt.Sprintf(`"window_start":%q,"src_as":%d,"dst_as":%d`,
			at.Truncate(5*time.Minute).Format(time.DateTime), from, to)
		counts[group]++
		if sums[group] == nil {
			sums[group] = new(big.Int)
		}
		sums[group].Add(sums[group], new(big.Int).SetUint64(size))
	}
	for partition := range 2 { // these close the windows
		add(partition, firstEvent.Add(2*time.Hour), 0, 0, 0)
	}

	var want []string
	for group, sum := range sums {
		want = append(want, fmt.Sprintf(`{%s,"total":%d,"flows":%d}`, group, sum, counts[group]))
	}
	r.runThroughAKill([]string{"WEIR__SQL=" + script}, []string{"run"}, "flows", "traffic", records, want)
}

type span struct {
	// parent is 0 for the root of a trace. follows makes the link to it FOLLOWS_FROM.
	trace, id, parent uint64
	follows           bool
	started           time.Time
	service, kind     string
}

func (s span) record(partition int) kafkatest.Record {
	id := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	tag := func(name, text string) []byte {
		return bytesField(8, bytesField(1, []byte(name)), bytesField(3, []byte(text)))
	}
	trace := bytesField(1, id(1<<63), id(s.trace))
	message := slices.Concat(trace, bytesField(2, id(s.id)), bytesField(3, []byte("GET")),
		bytesField(6, numberField(1, uint64(s.started.Unix())), numberField(2, uint64(s.started.Nanosecond()))),
		tag("peer", "client"), tag("span.kind", s.kind), bytesField(10, bytesField(1, []byte(s.service))))
	if s.parent != 0 {
		kind := map[bool][]byte{true: numberField(3, 1)}[s.follows]
		message = append(message, bytesField(4, trace, bytesField(2, id(s.parent)), kind)...)
	}
	return kafkatest.Record{Partition: int32(partition), Value: message}
}

// countCalls adds the calls of a trace, which is in the order of time, to counts.
func countCalls(counts map[string]int, trace []span) {
	const gap = 3 * time.Minute
	trace = slices.DeleteFunc(slices.Clone(trace), func(s span) bool { return s.kind == "internal" })
	for len(trace) > 0 {
		n := 1
		for n < len(trace) && trace[n].started.Sub(trace[n-1].started) < gap {
			n++
		}
		halfHour := trace[n-1].started.Add(gap - time.Millisecond).Truncate(30 * time.Minute).Format(time.DateTime)
		for _, child := range trace[:n] {
			for _, parent := range trace[:n] {
				if child.parent == parent.id && !child.follows {
					counts[fmt.Sprintf(`"window_start":%q,"parent":%q,"child":%q`, halfHour, parent.service, child.service)]++
				}
			}
		}
		trace = trace[n:]
	}
}

func TestDependenciesOfServicesAreCountedThroughAKill(t *testing.T) {
	r := newRig(t)
	random, counts := rand.New(rand.NewPCG(3, 4)), map[string]int{}
	var all []span
	for n := range uint64(400) {
		var trace []span
		at := firstEvent.Add(time.Duration(n) * 30 * time.Second)
		for id := range 1 + random.Uint64N(10) { // all traces have the same span IDs
			at = at.Add(time.Duration(random.Int64N(20e9)))
			if random.IntN(20) == 0 { // the pause begins another session
				at = at.Add(4 * time.Minute)
			}
			trace = append(trace, span{
				trace: n, id: id + 1, parent: random.Uint64N(id + 1), follows: random.IntN(8) == 0, started: at,
				service: fmt.Sprint("service-", random.IntN(4)), kind: []string{"client", "server", "internal"}[random.IntN(3)],
			})
		}
		countCalls(counts, trace)
		all = append(all, trace...)
	}
	slices.SortFunc(all, func(a, b span) int { return a.started.Compare(b.started) })
	last := span{trace: 1000, id: 1, kind: "client", started: firstEvent.Add(6 * time.Hour)} // it closes the windows

	var records []kafkatest.Record
	for i, s := range append(all, last, last) {
		records = append(records, s.record(i%2))
	}
	var want []string
	for group, count := range counts {
		want = append(want, fmt.Sprintf(`{%s,"calls":%d}`, group, count))
	}
	r.runThroughAKill(nil, []string{"run", "testdata/tracing/dependencies.sql"}, "spans", "dependencies", records, want)
}
