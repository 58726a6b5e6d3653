package filesink

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/record"
)

// rejectsDir holds the refused records of a sink with on_refused: reject.
const rejectsDir = "_rejected/"

var errNotObject = errors.New("the value is not a JSON object")

// router checks the records of one partition, and finds their directories.
type router struct {
	*layout
	// partitioner is nil without partition_by.
	partitioner files.Partitioner
	// values holds the partitioner's text for each level of directories. Like dir and object, it is
	// a buffer that is reused for each record.
	values      [][]byte
	dir, object []byte
	// toRow is nil unless the format is CSV.
	toRow files.RowEncoder
	// shredder is nil unless the format is Parquet.
	shredder *parquetfile.Shredder
}

// routed is a record on its way to the spool.
type routed struct {
	// value is a JSON object, a row of CSV or a packed row of Parquet.
	dir, value []byte
	// size is the length of value, or for Parquet that of the JSON object.
	size int
}

func newRouter(l *layout) router {
	o := router{layout: l}
	if l.target.NewPartitioner != nil {
		o.partitioner = l.target.NewPartitioner()
		o.values = make([][]byte, len(l.target.PartitionBy))
	}
	if l.target.NewRowEncoder != nil {
		o.toRow = l.target.NewRowEncoder(l.target.Fields)
	}
	if l.schema != nil {
		o.shredder = l.schema.NewShredder()
	}
	return o
}

// route returns the directory and the value for r, or the reason to refuse r. Both are valid until the
// next call.
func (o *router) route(r *record.Record) (row routed, err error) {
	row.value, err = o.objectOf(r.Value)
	if err == nil && o.toRow != nil {
		row.value, err = o.toRow(row.value)
	}
	row.size = len(row.value)
	if err == nil && o.shredder != nil {
		row.value, err = o.shredder.Shred(row.value, nil)
	}
	if err == nil && o.partitioner != nil {
		err = o.partitioner(r, o.values)
	}
	o.dir = o.dir[:0]
	for i := 0; err == nil && i < len(o.values); i++ {
		o.dir, err = appendLevel(o.dir, o.target.PartitionBy[i], o.values[i])
	}
	row.dir = o.dir
	return row, err
}

// objectOf returns the JSON object that a file gets for the value of a record.
func (o *router) objectOf(value []byte) (object []byte, err error) {
	if o.shredder != nil {
		object, err = o.shredder.Validate(value)
	} else {
		object, err = lazyjson.Value(value)
	}
	if err != nil || object[0] != '{' {
		return nil, errNotObject
	}
	object = replaceLoneSurrogates(object)
	if len(o.target.InPath) > 0 {
		return o.withoutLevels(object)
	}
	return object, nil
}

// withoutLevels returns object without the fields whose values are in the directory's name
// (Target.InPath).
func (o *router) withoutLevels(object []byte) ([]byte, error) {
	out := append(o.object[:0], '{')
	err := lazyjson.Members(object, func(name, value []byte) error {
		if slices.Contains(o.target.InPath, string(name)) {
			return nil
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(lazyjson.AppendQuoted(out, name), ':'), value...)
		return nil
	})
	out = append(out, '}')
	o.object = out
	return out, err
}

// rejection returns the line of JSON that records r in rejectsDir. The parameter at supplies the
// topic and the partition. The key and the value are in base64.
func rejection(at record.Position, r *record.Record, cause error) []byte {
	line, _ := json.Marshal(map[string]any{ // these types cannot fail
		"topic": at.Topic, "partition": at.Partition, "offset": r.Offset, "error": cause.Error(),
		"key": r.Key, "value": r.Value,
	})
	return line
}
