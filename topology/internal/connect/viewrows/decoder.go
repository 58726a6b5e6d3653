// Package viewrows decodes the records that a sink has written, and turns them into the rows of a
// view. It reverses package encode, and puts the columns of the key into each row.
package viewrows

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/encode"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/row"
)

// Layout tells where the records of a topic have the columns of a view.
type Layout struct {
	// Key has the columns of the view's key, and Columns has the columns of its rows. Open is true
	// if a row also gets the other members of the value. All three come from viewdef.View.
	Key, Columns []viewdef.Column
	Open         bool
	// Members has, for each column of Key, the name of its member if the record's key is a JSON
	// object. If the record's key is a JSON list, its elements are in the order of Key. Members is
	// nil if the whole key is one column.
	Members []string
	// Cells has the same names as Members, in the order of the cells of a key that is written as
	// CSV.
	Cells []string
	// ValueColumn names the column of a value that is no object.
	ValueColumn string
	// ValueFormat is JSON, Text, Bytes or a format of package fixedwidth. It is not used to decode
	// a value if CSV is set or if values have a schema.
	ValueFormat string
	CSV         *csvtext.Dialect
	Encoding    *encode.Sink
}

// Digest returns a digest of the columns and formats by which the decoder makes a row. It keeps a
// view from restoring a snapshot whose rows were decoded in another way.
func (l *Layout) Digest() string {
	return digest.Of(fmt.Appendf(nil, "%v %v %t %q %q %q %q %v %q %t", l.Key, l.Columns, l.Open, l.Members, l.Cells,
		l.ValueColumn, l.ValueFormat, l.CSV, l.Encoding.KeyFormat, l.Encoding.HasSchema()))
}

// The formats of values, which are also formats of keys.
const (
	JSON  = "json"
	Text  = ""
	Bytes = schemas.BytesKey
)

type decoder struct {
	*Layout
	// keys and values are nil for a format without schemas.
	keys, values *serde.Decoder
	// lookedUp signals to awaitSchemas that the registry has responded. It holds at most one
	// signal.
	lookedUp chan struct{}
	csv      *csvtext.Decoder
	finder   *lazyjson.Finder
	// found has the value of each column in the current record.
	found [][]byte
	// partOf has the index in Key of each column, or -1.
	partOf []int
	// names has the text that precedes the value of each column in a row, after its brace.
	names [][]byte
}

// NewDecoder implements viewdef.View.NewDecoder.
func (l *Layout) NewDecoder() viewdef.Decoder {
	d := &decoder{
		Layout: l, lookedUp: make(chan struct{}, 1),
		finder: lazyjson.NewFinder(viewdef.NamesOf(l.Columns)), found: make([][]byte, len(l.Columns)),
	}
	object := []byte{'{'}
	for _, c := range l.Columns {
		d.partOf = append(d.partOf, viewdef.IndexOf(l.Key, c.Name))
		start := len(object)
		object = csvtext.AppendName(object, c.Name)
		d.names = append(d.names, object[start:])
	}

	keys, values := l.Encoding.Writers()
	if keys != nil {
		d.keys = keys.Reader().NewDecoder(nil, d.wake)
	}
	if values != nil {
		d.values = values.Reader().NewDecoder(nil, d.wake)
	}
	if l.CSV != nil {
		d.csv = newCellDecoder(*l.CSV)
	}
	return d
}

// newCellDecoder reads each cell as a string. A row from before a column was added may be short.
func newCellDecoder(dialect csvtext.Dialect) *csvtext.Decoder {
	var columns []row.Column
	for _, name := range dialect.Columns {
		columns = append(columns, row.Column{Name: name, Type: row.String})
	}
	d := csvtext.NewDecoder(dialect, columns)
	d.AcceptsShortRows = true
	return d
}

func (d *decoder) wake() {
	select {
	case d.lookedUp <- struct{}{}:
	default:
	}
}

// Decode implements viewdef.Decoder.
func (d *decoder) Decode(ctx context.Context, r *record.Record) (c viewdef.Change, err error) {
	if err := d.awaitSchemas(ctx, r); err != nil {
		return c, err
	}
	if c.Key, err = d.key(r); err != nil {
		return viewdef.Change{}, fmt.Errorf("%w: key: %w", viewdef.ErrMalformed, redact.Wrap(err))
	}
	if r.Value == nil {
		return c, nil
	}
	if c.Row, err = d.row(r, c.Key); err != nil {
		return c, fmt.Errorf("%w: value: %w", viewdef.ErrMalformed, redact.Wrap(err))
	}
	return c, nil
}

// awaitSchemas blocks until the schemas of the key and the value of r are known, or ctx ends. If a
// schema is missing, the call of serde.Decoder.Ready starts its lookup in the registry.
func (d *decoder) awaitSchemas(ctx context.Context, r *record.Record) error {
	if !d.Encoding.HasSchema() {
		return nil
	}
	// The sink has a format with schemas, but the pipeline was compiled without loading them.
	if d.keys == nil && d.values == nil {
		return schemas.ErrUnresolved
	}

	one := []record.Record{*r}
	for d.keys != nil && !d.keys.Ready(one) || d.values != nil && !d.values.Ready(one) {
		select {
		case <-d.lookedUp:
		case <-ctx.Done():
			return fmt.Errorf("the schema registry has not returned the schema of a record: %w", ctx.Err())
		}
	}
	return nil
}
