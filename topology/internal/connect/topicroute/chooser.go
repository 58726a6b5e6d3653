package topicroute

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Options are what the operator of one subtask is built from.
type Options struct {
	Route *Route
	// Topics lists the topics for which the running plan has an output. Unfit has the error for
	// each permitted topic that the plan cannot write, because its partition count does not divide
	// the number of key groups.
	Topics []string
	Unfit  map[string]error
	// Program is topic_from, and runs in Frame.
	Program *expression.Program
	Frame   *expression.Frame
	// Table is true if the records are the changes of a table.
	Table  bool
	Reject step.Reject
}

// chooser evaluates topic_from for each record. One input record can have several results, but
// step.Each can only keep or drop a record. So the function given to Each drops every record and
// collects the results in out, which Process then puts into the batch.
type chooser struct {
	*step.Each
	opts Options
	// sides has the index of each topic in opts.Topics, which a record carries in its Side.
	sides map[string]uint8
	// row is the record that the expression reads.
	row record.Record
	out []record.Record
}

// New returns the operator that sets the Side of each record to the index of its topic in o.Topics.
// It turns the changes of a table into rows and tombstones.
func New(o Options) verb.Operator {
	c := &chooser{opts: o, sides: map[string]uint8{}}
	for i, topic := range o.Topics {
		c.sides[topic] = uint8(i)
	}
	apply, reject := c.streamRecord, o.Reject
	if o.Table {
		apply, reject = c.tableChange, change.RejectRows(reject)
	}
	c.Each = step.NewEach(verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) { return false, apply(r) }),
		reject)
	return c
}

// Process implements verb.Operator. A row that moves to another topic has two results: the row for
// the new topic, and a tombstone for the old one.
func (c *chooser) Process(b *record.Batch) error {
	c.out = c.out[:0]
	err := c.Each.Process(b)
	b.Records, c.out = c.out, b.Records
	return err
}

func (c *chooser) send(r *record.Record, value []byte, side uint8) {
	out := *r
	out.Value, out.Side = value, side
	c.out = append(c.out, out)
}

// streamRecord sends a record of a stream to its topic. A tombstone has no fields, so topic_from
// may well fail for it, and the error then suggests table: true.
func (c *chooser) streamRecord(r *record.Record) error {
	side, err := c.choose(r, r.Value)
	if err == nil {
		c.send(r, r.Value, side)
	} else if r.Value == nil {
		return fmt.Errorf("%w; the record is a tombstone, and only table: true knows the topic of the deleted row", err)
	}
	return err
}

// tableChange handles a change of a table, which has the old and the new row. It writes the new row
// to its topic. It deletes the old row in its own topic, unless the new row replaces it there. A
// new row for which no topic can be chosen is an error. If no topic can be chosen for the old row,
// that row was never written, and needs no tombstone.
func (c *chooser) tableChange(r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	// A final change only declares that the row will stay as it is, so there is nothing to write.
	if err != nil || change.IsFinal(r.Value) {
		return err
	}
	// A backfill, which recomputes a sink from stored rows, can delete a key without giving its old
	// row. That row may be in any topic, so each topic gets a tombstone.
	if before == nil && after == nil {
		for side := range c.opts.Topics {
			c.send(r, nil, uint8(side))
		}
	}
	// written is the index of the new row's topic, or -1.
	written := -1
	if after != nil {
		var side uint8
		if side, err = c.choose(r, after); err == nil {
			written = int(side)
			c.send(r, after, side)
		}
	}
	if before != nil {
		if side, absent := c.choose(r, before); absent == nil && int(side) != written {
			c.send(r, nil, side)
		}
	}
	return err
}

var errNoName = errors.New("topic_from is null or not a string, expected the name of a topic")

// choose returns the index of the topic that r has with the given value.
func (c *chooser) choose(r *record.Record, value []byte) (uint8, error) {
	c.row = *r
	c.row.Value = value
	c.opts.Frame.Load(&c.row)
	v, err := c.opts.Program.Eval(c.opts.Frame)
	if err != nil {
		return 0, fmt.Errorf("topic_from: %w", err)
	}
	if v.Kind() != row.IsString {
		return 0, errNoName
	}
	if side, known := c.sides[string(v.Text())]; known {
		return side, nil
	}
	return 0, c.refusal(string(v.Text()))
}

// refusal tells why the plan does not write a topic.
func (c *chooser) refusal(topic string) error {
	switch route := c.opts.Route; {
	case c.opts.Unfit[topic] != nil:
		return c.opts.Unfit[topic]
	case !route.Pattern.Matches(topic):
		return fmt.Errorf("topic_from gives %.250q, which the sink does not permit; add it to topics", topic)
	case route.Reserved(topic):
		return fmt.Errorf("topic_from gives %.250q, which topic_pattern leaves out because the job has "+
			"another use for it", topic)
	case len(c.opts.Topics)+len(c.opts.Unfit) == MaxTopics:
		return fmt.Errorf("topic_from gives %.250q, and the sink has reached its limit of %d topics; split the sink",
			topic, MaxTopics)
	}
	return fmt.Errorf("topic_from gives %.250q, which does not exist or lacks the Write ACL; create the topic", topic)
}
