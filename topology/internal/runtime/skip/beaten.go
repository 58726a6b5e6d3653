package skip

import (
	"bytes"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Suppose that a query joins bids with the highest price of their window, to find the winning bids.
// Once a subtask has seen a bid of 9, a later bid of 7 in that window cannot win, so the join need
// not store it. The row with 7 is called beaten. A group is the rows that compete within a window,
// such as the bids of one auction.

// A subtask forgets its best values when they reach maxBytes. entryBytes is the overhead of one.
const maxBytes, entryBytes = 2 << 20, 96

// Beaten drops a row if an earlier row of its window and its group has a better value. The earlier
// row has passed the same subtask first. So every checkpoint that covers the dropped row covers the
// better one too, and a restart cannot make the dropped row the best.
type Beaten struct {
	// Value is an integer or a decimal. With Least, the lower value is the better one.
	Value *expression.Program
	Least bool
	// Group has the expressions whose values are equal for the rows that compete.
	Group []*expression.Program
	Windows
}

// Windows are the tumbling windows in which rows compete, in milliseconds. The event time of a
// window's result is the window's last millisecond.
type Windows struct {
	Size   int64 `json:"size"`
	Offset int64 `json:"offset"`
	// Lower and Upper are the time bounds of the join. A row with the event time t matches the results
	// whose times are from t+Lower to t+Upper.
	Lower int64 `json:"lower"`
	Upper int64 `json:"upper"`
}

// of takes the event time of a row, and returns the event time of the result of the row's window.
// alone is true if the bounds of the join reach the result of no other window. Only then may a
// beaten row be dropped, because it could otherwise still match the best value of another window.
func (w Windows) of(at int64) (result int64, alone bool) {
	elapsed := (at - w.Offset) % w.Size
	if elapsed < 0 {
		elapsed += w.Size
	}

	result = at - elapsed + w.Size - 1
	return result, at+w.Lower > result-w.Size && at+w.Upper < result+w.Size
}

// New implements Test.
func (b Beaten) New(f *expression.Frame) step.Func {
	return &contest{Beaten: b, frame: f, best: map[string]row.Value{}}
}

// contest has the best values that one subtask has seen.
type contest struct {
	Beaten
	frame *expression.Frame
	// best is by window and group, and size estimates its bytes.
	best map[string]row.Value
	size int
	key  []byte
}

// Apply implements step.Func. It reports whether r is kept. A row that equals the best value is
// kept, because it may win too.
func (c *contest) Apply(_ *record.Batch, r *record.Record) (bool, error) {
	if mustPass(r) {
		return true, nil
	}

	window, alone := c.of(r.Timestamp)
	v, ok := c.read(r, window)
	if !ok {
		return true, nil
	}

	best, known := c.best[string(c.key)]
	if !known || c.beats(v, best) {
		c.remember(v)
		return true, nil
	}
	return !alone || !c.beats(best, v), nil
}

func (c *contest) beats(a, b row.Value) bool {
	if c.Least {
		return a.Order(b) < 0
	}
	return a.Order(b) > 0
}

// read sets c.key to the window and the group of r, and returns the value of r. It returns false if
// an expression fails, or if the value is neither an integer nor a decimal, such as null.
func (c *contest) read(r *record.Record, window int64) (row.Value, bool) {
	c.frame.Load(r)
	c.key = binary.AppendVarint(c.key[:0], window)

	for _, part := range c.Group {
		v, err := part.Eval(c.frame)
		if err != nil {
			return row.Value{}, false
		}

		c.key = append(c.key, byte(v.Kind()))
		c.key = binary.AppendVarint(c.key, v.Int())
		c.key = binary.AppendUvarint(c.key, uint64(len(v.Text())))
		c.key = append(c.key, v.Text()...)
	}

	v, err := c.Value.Eval(c.frame)
	return v, err == nil && (v.Kind() == row.IsInt || v.Kind() == row.IsDecimal)
}

// remember stores v as the best value for c.key. At the memory limit it first forgets all values,
// which only lets more rows pass.
func (c *contest) remember(v row.Value) {
	if c.size >= maxBytes {
		clear(c.best)
		c.size = 0
	}
	if v.Kind() == row.IsDecimal { // the digits belong to the batch
		v = row.OfDecimal(bytes.Clone(v.Text()))
	}

	before := len(c.best)
	c.best[string(c.key)] = v
	if len(c.best) > before {
		c.size += entryBytes + len(c.key) + len(v.Text())
	}
}
