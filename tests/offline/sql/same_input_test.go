package sql

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
)

// keyedTTLTable is the name of the input table with a PRIMARY KEY.
const keyedTTLTable = "prices"

// ttlTable is an input table of a ttlScript.
type ttlTable struct {
	name             string
	keyed, watermark bool
	// delay is that of the WATERMARK, in milliseconds.
	delay int
	// The partitions from filled on stay empty. byKey puts all records of a key into one partition.
	partitions, filled int
	byKey              bool
}

// ttlLoading tells which Kafka timestamps the records of a backlog have, if they have a WATERMARK.
// The zero value leaves that to chance in each run.
type ttlLoading int

const (
	// alwaysLive gives each record the time at which a live producer sends it.
	alwaysLive ttlLoading = iota + 1
	// alwaysLoaded gives all records the time of the load, an hour after the last of them.
	alwaysLoaded
)

func newTTLTable(random *rand.Rand, name string, watermark bool) *ttlTable {
	t := &ttlTable{name: name, keyed: name == keyedTTLTable, watermark: watermark, filled: oneAmong(random, 1, 2, 3, 3)}
	t.partitions = t.filled + oneAmong(random, 0, 0, 0, 1)
	t.byKey = t.keyed || random.IntN(4) == 0
	if delay := oneAmong(random, 0, 2000, 5000); watermark {
		t.delay = delay
	}
	return t
}

func (t *ttlTable) partitionedByKey() bool { return t.byKey || t.filled == 1 }

func (t *ttlTable) declaration() string {
	columns := "k INT, n BIGINT, ts TIMESTAMP(3)"
	if t.watermark {
		columns += fmt.Sprintf(", WATERMARK FOR ts AS ts - INTERVAL '%d' SECOND", t.delay/1000)
	} else if !t.keyed {
		columns += ", pt AS PROCTIME()"
	}
	return jsonTopicTable(t.name, columns, t.keyed)
}

func (t *ttlTable) history(input ttlInput) ttlHistory {
	var h ttlHistory
	for i, r := range input {
		c := ttlChange{id: fmt.Sprint(i), at: r.at, k: r.k, n: r.n}
		if t.keyed {
			c.id = fmt.Sprint(r.k)
		}
		if r.n == 0 {
			c.kind = rowDeleted
		}
		h = append(h, onlyIf(r.table == t, c)...)
	}
	slices.SortStableFunc(h, func(a, b ttlChange) int { return cmp.Compare(a.at, b.at) })
	return h.selected(func(k, n int) (int, int, bool) { return k, n, true })
}

// ttlRecord is an input record, which is a tombstone if n is 0.
type ttlRecord struct {
	table     *ttlTable
	partition int32
	k, n      int
	// at is the time that counts, and sent is when a live producer writes the record. Both are
	// milliseconds after lifeStart.
	at, sent int
	// loaded is when a bulk load writes the record instead, or 0.
	loaded int
}

// encode returns the record as it is written at the given epoch time. The time that must not count
// differs from r.at.
func (r ttlRecord) encode(written int64) record.Record {
	out, column := record.Record{Partition: r.partition, Timestamp: written}, lifeStart+r.at
	if !r.table.watermark {
		out.Timestamp, column = int64(lifeStart+r.at), 7*r.at
	}
	if r.table.keyed {
		out.Key = fmt.Appendf(nil, `{"k":%d}`, r.k)
	}
	if r.n > 0 {
		out.Value = fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, r.k, r.n, column)
	}
	return out
}

// ttlInput has the records of all tables in the order in which they are written.
type ttlInput []ttlRecord

func (input ttlInput) String() string {
	var text strings.Builder
	for _, r := range input {
		fmt.Fprintf(&text, "  %s/%d k=%d n=%d time=%d sent=%d loaded=%d\n",
			r.table.name, r.partition, r.k, r.n, r.at, r.sent, r.loaded)
	}
	return text.String()
}

// loadedFrom returns a copy of input in which one load writes all records from the given index on,
// some milliseconds after the last of them is sent.
func (input ttlInput) loadedFrom(first, wait int) ttlInput {
	input = slices.Clone(input)
	for i := first; i < len(input); i++ {
		input[i].loaded = input[len(input)-1].sent + wait
	}
	return input
}

// ttlLags has, by the time of a record, how much later its Kafka timestamp is. Up to a minute counts as 0.
type ttlLags map[int]int

func (input ttlInput) lags() ttlLags {
	lags := ttlLags{}
	for _, r := range input {
		if r.table.watermark && r.loaded-r.at > 60_000 {
			lags[r.at] = r.loaded - r.at
		}
	}
	return lags
}

const ttlKeys = 6

// input returns twelve TTLs of records, each with a time of its own. Key 0 is always busy.
func (s *ttlScript) input() (input ttlInput) {
	taken := map[int]bool{}
	for k := range ttlKeys {
		table := oneAmong(s.Rand, s.tables...)
		for at := s.IntN(s.ttl); at < 12*s.ttl; at += s.pause(k == 0) {
			if s.IntN(3) > 0 {
				table = oneAmong(s.Rand, s.tables...)
			}
			if !taken[at] {
				input = append(input, s.record(table, k, at))
			}
			taken[at] = true
		}
	}
	slices.SortStableFunc(input, func(a, b ttlRecord) int { return cmp.Compare(a.sent, b.sent) })
	return input
}

// pause returns the time between two records of a key.
func (s *ttlScript) pause(busy bool) int {
	ttl := oneAmong(s.Rand, s.ttls()...)
	switch kind := s.IntN(10); {
	case busy || kind < 3:
		return 1 + s.IntN(s.ttl*2/3)
	case kind < 5: // the two records may swap
		return 1 + s.IntN(2000)
	case kind < 8:
		return ttl - 1 + s.IntN(3)
	case kind < 9:
		return ttl - 2000 + s.IntN(4000)
	}
	return ttl + s.IntN(2*ttl)
}

func (s *ttlScript) record(table *ttlTable, k, at int) ttlRecord {
	r := ttlRecord{table: table, partition: int32(k % table.filled), k: k, n: 1 + s.IntN(9), at: at, sent: at}
	if !table.byKey {
		r.partition = int32(s.IntN(table.filled))
	}
	if !table.keyed { // the versions of a row are in order
		r.sent += s.IntN(table.delay + 1)
	} else if !table.watermark && s.IntN(5) == 0 { // a tombstone has no column for its time
		r.n = 0
	}
	return r
}

// shrunk removes keys and then records, for as long as the rest still fails.
func (input ttlInput) shrunk(fails func(ttlInput) bool) ttlInput {
	trials := 150
	try := func(rest ttlInput) {
		trials--
		if trials >= 0 && len(rest) > 0 && fails(rest) {
			input = rest
		}
	}

	for k := range ttlKeys {
		try(slices.DeleteFunc(slices.Clone(input), func(r ttlRecord) bool { return r.k == k }))
	}
	for size := len(input) / 2; size > 0; size = size * 2 / 3 {
		for end := len(input); end >= size; end -= size {
			try(slices.Concat(input[:end-size], input[end:]))
		}
	}
	return input
}
