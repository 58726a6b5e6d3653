package table

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"

	ice "github.com/apache/iceberg-go"
	"github.com/google/uuid"
	"github.com/twmb/avro"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// In a manifest, a decimal, a UUID and a fixed value each have an Avro type with a name. The library
// gives all decimals one name, and does not recognize a type that a second field names again. So
// if a partitioning has several such fields, the library writes the manifest with nulls for them,
// and their types and values are filled in afterwards.

// namedFields are the partition fields of one manifest that the library cannot write.
type namedFields struct {
	spec *metadata.Spec
	// types has the Avro type of each such field, by its index in the partitioning.
	types map[int]avro.SchemaNode
	// partitions has the values of each entry, in order.
	partitions []map[int]any
}

// namedFieldsOf returns nil if the library can write all fields.
func namedFieldsOf(spec *metadata.Spec) *namedFields {
	n := &namedFields{spec: spec, types: map[int]avro.SchemaNode{}}
	for i, f := range spec.PartitionType(spec.Schema).FieldList {
		node := avro.SchemaNode{Type: "fixed", Name: fmt.Sprint("fixed_", f.ID)}
		switch t := f.Type.(type) {
		case ice.DecimalType:
			node.Size, node.LogicalType = parquetfile.DecimalSize(t.Precision()), "decimal"
			node.Precision, node.Scale = t.Precision(), t.Scale()
		case ice.UUIDType:
			node.Size, node.LogicalType = len(uuid.UUID{}), "uuid"
		case ice.FixedType:
			node.Size = t.Len()
		default:
			continue
		}
		n.types[i] = node
	}
	if len(n.types) < 2 {
		return nil
	}
	return n
}

// standIn returns the partitioning for the library, which writes null for a field whose column is
// not in the schema.
func (n *namedFields) standIn() ice.PartitionSpec {
	fields := n.fields()
	for i := range n.types {
		fields[i].SourceIDs, fields[i].Transform = []int{n.spec.Schema.HighestFieldID() + 1}, ice.IdentityTransform{}
	}
	return ice.NewPartitionSpecID(n.spec.ID(), fields...)
}

func (n *namedFields) fields() (fields []ice.PartitionField) {
	for _, f := range n.spec.Fields() {
		fields = append(fields, f)
	}
	return fields
}

// note keeps the values of the next entry.
func (n *namedFields) note(d ice.DataFile) { n.partitions = append(n.partitions, d.Partition()) }

// fillIn completes a manifest that was written with the stand-in.
func (n *namedFields) fillIn(manifest []byte) ([]byte, error) {
	fields := n.fields()
	spec, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	return revision{
		header: map[string][]byte{"partition-spec": spec},
		schema: func(root *avro.SchemaNode) {
			partition := member(member(root, "data_file"), "partition")
			for i, node := range n.types {
				partition.Fields[i].Type = avro.SchemaNode{Type: "union", Branches: []avro.SchemaNode{{Type: "null"}, node}}
			}
		},
		record: func(entry int, r object) {
			partition := r["data_file"].(object)["partition"].(object)
			for i := range n.types {
				partition[fields[i].Name] = plain(n.partitions[entry][fields[i].FieldID])
			}
		},
	}.apply(manifest)
}

// member returns the type of a field that the record has.
func member(record *avro.SchemaNode, name string) *avro.SchemaNode {
	return &record.Fields[slices.IndexFunc(record.Fields, func(f avro.SchemaField) bool { return f.Name == name })].Type
}

// plain returns the value of a partition field as Avro's decoder does. The library converts some
// such values, and leaves others as they are.
func plain(value any) any {
	switch v := value.(type) {
	case ice.DecimalLiteral:
		return plain(ice.Decimal(v))
	case ice.Decimal:
		return new(big.Rat).SetFrac(v.Val.BigInt(), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(v.Scale)), nil))
	case uuid.UUID:
		return [16]byte(v)
	}
	return value
}
