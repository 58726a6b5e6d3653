package ahead

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/destination/decode"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// An order has the price that its product had when the job looked it up, and a replay finds today's
// price. Such a column is unsteady, as is one from the clock. weir verify reports no row that the job
// itself has written, and that differs only in those columns. In the record of another producer, each
// column counts. So it does after an edit, because the row may then be from another query.
//
// A corrector compares whole rows. So this file puts its changed rows aside, and compares them with the
// topic again. It sorts both on disk, because a column from the clock differs in every row.

// unsteadyTopic has the changed rows of a topic with unsteady columns.
type unsteadyTopic struct {
	topology.Unsteady
	use     topology.TopicUse
	decoder *decode.Decoder
	// sorted has the replayed row of each changed key, followed by an item for each record of that key.
	sorted  *spill.Sorter
	changed int64
	// err is the first error of putAside.
	err error
}

// unsteadyTopics returns the upsert topics with unsteady columns, by name. It returns none unless the
// replay verifies, or if the user has ruled out timing as a cause.
func (r *Replay) unsteadyTopics(last *checkpoint.Manifest) map[string]*unsteadyTopic {
	if !r.opts.Verifies || (repair.Risk{Kind: repair.Timing}).AcceptedBy(r.opts.Request) {
		return nil
	}

	g, topics := r.env.Settings.Graph, map[string]*unsteadyTopic{}
	for _, name := range g.Outputs(nil) {
		t := &unsteadyTopic{Unsteady: topology.UnsteadyOf(g, name), use: topology.UseOf(g, name)}
		if t.use.Upserts && len(t.Parts()) > 0 && hasOneQuery(last.Written.Query(name)) {
			t.decoder, t.sorted = decode.SchemasOf(nil, t.use.Values).NewDecoder(), spill.NewSorter(r.scratch.Dir())
			topics[name] = t
		}
	}
	return topics
}

// hasOneQuery reports whether the query of a topic was never edited, or was since rebuilt from an empty state.
func hasOneQuery(q checkpoint.QueryHistory) bool {
	span, isRepaired := q.RepairOf(q.Edited)
	return q.Edited == 0 || isRepaired && span.From == 0
}

// replayedRow is the value of the first item of a key, as JSON.
type replayedRow struct {
	Key, Value []byte
	Headers    []record.Header
	Timestamp  int64
	Partition  record.KeyGroup
}

// positionBytes is the size of the position at the end of a sort key.
const positionBytes = 8

// sortKey orders the items by row. position is 0 for the replayed row, and 1 more than the offset for a record.
func sortKey(partition int32, key []byte, position int64) []byte {
	row := sized.Append(binary.AppendVarint(nil, int64(partition)), key)
	return binary.BigEndian.AppendUint64(row, uint64(position)) //nolint:gosec // not negative
}

// putAside keeps a correction that changes a row.
func (t *unsteadyTopic) putAside(r *record.Record) {
	value, _ := json.Marshal(replayedRow{r.Key, r.Value, r.Headers, r.Timestamp, r.Group}) // bytes and numbers
	t.changed++
	if t.err == nil {
		t.err = t.sorted.Add(spill.Item{Key: sortKey(int32(r.Group), r.Key, 0), Value: value})
	}
}

// compareUnsteady counts those of the rows put aside that differ after all, and notes the others in d.
func (r *Replay) compareUnsteady(
	ctx context.Context, c *checkpoint.Correction, last *checkpoint.Manifest, d *Difference,
) error {
	t := r.outputs.unsteady[c.Topic]
	if t == nil || t.changed == 0 {
		return nil
	}
	if t.err != nil {
		return t.err
	}
	var own []int64
	if last.Written != nil {
		own = last.Written.Producers
	}
	if err := r.addRecords(ctx, t, c, own); err != nil {
		return err
	}

	var steady int64
	err := t.eachRow(func(want *record.Record, have []byte, hasRecord bool) error {
		digest, err := t.digestOf(ctx, want)
		if digest != nil && bytes.Equal(digest, have) {
			steady++
		} else { // without a record, compaction has removed it meanwhile, which dropReplaced finds out
			r.outputs.count(c.Topic, want, hasRecord)
		}
		return err
	})

	columns := strings.Join(t.Parts(), ", ")
	switch {
	case steady == 0:
	case t.OnlyVolatile:
		d.Notes = append(d.Notes, "left out, because they come from the clock or from random values: "+columns)
	default:
		d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("in %d of the rows that the job has written, the replay has "+
			"other values only where they depend on timing, as those of a lookup do: %s; --accept=%s calls them wrong",
			steady, columns, repair.Timing))
	}
	return err
}

// addRecords adds an item for each compared record of the topic. Its value is the result of digestOf, or
// empty unless the record is from one of the producers in own.
func (r *Replay) addRecords(ctx context.Context, t *unsteadyTopic, c *checkpoint.Correction, own []int64) error {
	client, err := scan.Open(ctx, r.env.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	spans := make([]scan.Span, len(c.To))
	for p, end := range c.To {
		spans[p].To = end
	}
	return client.Each(ctx, &scan.Topic{Name: c.Topic, ID: c.TopicID}, spans, func(next *scan.Record) (err error) {
		item := spill.Item{Key: sortKey(next.Partition, next.Key, next.Offset+1)}
		if slices.Contains(own, next.ProducerID) {
			if item.Value, err = t.digestOf(ctx, new(repair.RecordOf(next))); err != nil {
				return err
			}
		}
		return t.sorted.Add(item)
	})
}

// eachRow calls visit for each row that was put aside. have is the value of the item of its last record.
func (t *unsteadyTopic) eachRow(visit func(want *record.Record, have []byte, hasRecord bool) error) error {
	var want, last spill.Item
	rowOf := func(item spill.Item) []byte { return item.Key[:len(item.Key)-positionBytes] }
	endRow := func() error {
		if want.Key == nil {
			return nil
		}
		var row replayedRow
		if err := json.Unmarshal(want.Value, &row); err != nil {
			return err
		}
		r := record.Record{Key: row.Key, Value: row.Value, Headers: row.Headers, Timestamp: row.Timestamp}
		r.Group = row.Partition
		return visit(&r, last.Value, last.Key != nil)
	}

	err := t.sorted.Drain(func(item spill.Item) error {
		if binary.BigEndian.Uint64(item.Key[len(rowOf(item)):]) == 0 {
			err := endRow()
			want, last = item, spill.Item{}
			return err
		}
		if want.Key != nil && bytes.Equal(rowOf(item), rowOf(want)) {
			last = item
		}
		return nil
	})
	if err != nil {
		return err
	}
	return endRow()
}

// digestOf returns a digest of a row without its unsteady columns. It returns nil for a value without columns.
func (t *unsteadyTopic) digestOf(ctx context.Context, r *record.Record) ([]byte, error) {
	value, err := t.jsonOf(ctx, r)
	if err != nil {
		return nil, err
	}
	content, hasColumns := t.steadyColumns(value)
	if !hasColumns {
		return nil, nil
	}

	if t.use.Timestamp && !t.Timestamp {
		content = binary.AppendVarint(content, r.Timestamp)
	}
	if t.use.Headers && !t.Headers {
		for _, h := range r.Headers {
			content = sized.AppendOptional(sized.Append(content, h.Key), h.Value)
		}
	}
	digest := sha256.Sum256(content)
	return digest[:], nil
}

// steadyColumns returns the other members of a JSON object than the unsteady ones.
func (t *unsteadyTopic) steadyColumns(value []byte) (content []byte, isObject bool) {
	if len(value) == 0 || value[0] != '{' {
		return nil, false
	}
	err := lazyjson.Members(value, func(name, member []byte) error {
		if !slices.Contains(t.Columns, string(name)) {
			content = sized.Append(sized.Append(content, name), member)
		}
		return nil
	})
	return content, err == nil
}

// jsonOf returns the value of r without its schema. A value that does not fit keeps its bytes.
func (t *unsteadyTopic) jsonOf(ctx context.Context, r *record.Record) ([]byte, error) {
	for began := time.Now(); ; {
		b, err := t.decoder.Decode(ctx, destination.Batch{Records: []record.Record{*r}})
		if err == nil {
			return b.Records[0].Value, nil
		}
		if !errors.Is(err, decode.ErrNoSchemaYet) || time.Since(began) > scan.Patience {
			return nil, err
		}
	}
}
