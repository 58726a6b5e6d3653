package table

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// object is a record of an Avro file.
type object = map[string]any

// revision corrects a manifest or a manifest list that the library has written.
type revision struct {
	// schema may be nil.
	schema func(root *avro.SchemaNode)
	// header has the entries to replace in the file's metadata.
	header map[string][]byte
	// record gets each record with its index.
	record func(i int, r object)
}

// apply returns the corrected copy of a file.
func (r revision) apply(file []byte) ([]byte, error) {
	in, err := ocf.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var revised bytes.Buffer
	out, err := r.newWriter(&revised, in)
	if err != nil {
		return nil, err
	}

	for i := 0; ; i++ {
		var record object
		if err := in.Decode(&record); errors.Is(err, io.EOF) {
			err = out.Close()
			return revised.Bytes(), err
		} else if err != nil {
			return nil, err
		}
		r.record(i, record)
		if err := out.Encode(record); err != nil {
			return nil, err
		}
	}
}

func (r revision) newWriter(to io.Writer, in *ocf.Reader) (_ *ocf.Writer, err error) {
	schema := in.Schema()
	if r.schema != nil {
		root := schema.Root()
		r.schema(root)
		if schema, err = root.Schema(); err != nil {
			return nil, err
		}
	}
	header := maps.Clone(in.Metadata())
	maps.DeleteFunc(header, func(key string, _ []byte) bool { return strings.HasPrefix(key, "avro.") })
	const defaultLevel = -1
	return ocf.NewWriter(to, schema,
		ocf.WithMetadata(header), ocf.WithMetadata(r.header), ocf.WithCodec(ocf.DeflateCodec(defaultLevel)))
}
