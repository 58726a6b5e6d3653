package everyday

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// draw is the source of one record's values. They depend only on the topic, the index and the input's size.
type draw struct {
	*rand.Rand
	index, events int
	// at is the time at which the record reaches Kafka.
	at time.Time
}

func hashOf(text string) int { return int(crc32.ChecksumIEEE([]byte(text)) >> 1) }

// seeded returns the random numbers of the nth thing of a kind.
func seeded(kind string, n int) *rand.Rand {
	const spread = 0x9e3779b97f4a7c15 // neighboring seeds would give related numbers
	return rand.New(rand.NewPCG(uint64(hashOf(kind)), uint64(n)*spread))
}

// about returns the source of the values that all records about the nth thing of a kind share.
func (d draw) about(kind string, n int) draw {
	return draw{Rand: seeded(kind, n), index: n, events: d.events, at: d.at}
}

func uuid(kind string, n int) string {
	random := seeded(kind+" ID", n)
	hex := fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64())
	return hex[:8] + "-" + hex[8:12] + "-4" + hex[13:16] + "-a" + hex[17:20] + "-" + hex[20:]
}

func (d draw) percent(p int) bool { return d.IntN(100) < p }

// skewed returns a number below n. The lowest quarter of the numbers gets half of the draws.
func (d draw) skewed(n int) int {
	x := d.Float64()
	return int(x * x * float64(n))
}

// oneOf prefers the earlier choices.
func (d draw) oneOf(choices ...string) string { return choices[d.skewed(len(choices))] }

// sometimes returns value in p percent of the calls, and otherwise null.
func (d draw) sometimes(p int, value any) any {
	if d.percent(p) {
		return value
	}
	return nil
}

// recent returns one of the span newest things, where a new thing appears with every nth record.
func (d draw) recent(n, span int) int { return d.index/n + d.IntN(span) }

// eventTime is up to two seconds before the arrival. Each key has a fixed delay, so a partition is
// out of order, and the times of one key ascend without ties.
func (d draw) eventTime(key string) time.Time {
	return d.at.Add(-time.Duration(hashOf(key)%2000) * time.Millisecond)
}

func (d draw) ip() string { return fmt.Sprintf("10.%d.%d.%d", d.IntN(4), d.IntN(256), d.IntN(256)) }

func sqlTime(at time.Time) string { return at.Format("2006-01-02 15:04:05.000") }

func isoTime(at time.Time) string { return at.Format("2006-01-02T15:04:05.000Z") }

func money(cents int) literal { return literal(fmt.Sprintf("%d.%02d", cents/100, cents%100)) }

type (
	// object has names and values in turn. Unlike a map, it keeps their order.
	object []any
	// literal is JSON text.
	literal string
)

// appendJSON encodes a value. Its strings must be printable, so that Go quotes them as JSON does.
func appendJSON(text []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
		return append(text, "null"...)
	case string:
		return strconv.AppendQuote(text, v)
	case object:
		text = append(text, '{')
		for member := range slices.Chunk(v, 2) {
			text = append(appendJSON(text, member[0]), ':')
			text = append(appendJSON(text, member[1]), ',')
		}
		return append(bytes.TrimSuffix(text, []byte(",")), '}')
	case []any:
		text = append(text, '[')
		for _, element := range v {
			text = append(appendJSON(text, element), ',')
		}
		return append(bytes.TrimSuffix(text, []byte(",")), ']')
	default:
		return fmt.Append(text, v)
	}
}
