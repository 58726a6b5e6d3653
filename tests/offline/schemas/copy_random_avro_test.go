package schemas

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro"
)

// avroType is a drawn type.
type avroType struct {
	// schema is its JSON, and label is its name in a union. No union has two branches of one kind.
	schema, label, kind string
	column              string
	// fields has the members of the column of a record.
	fields []string
	// draw appends a value.
	draw func(dst []byte) []byte
}

type avroDrawer struct {
	*rand.Rand
	names int
}

func (d *avroDrawer) name(prefix string) string {
	d.names++
	return fmt.Sprint(prefix, d.names)
}

func sized(dst []byte, text string) []byte {
	return append(binary.AppendVarint(dst, int64(len(text))), text...)
}

func (d *avroDrawer) number(kind, logical, column string, draw func() int64) avroType {
	schema := fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, logical)
	if logical == "" {
		schema = `"` + kind + `"`
	}
	return avroType{schema, kind, kind, column, nil, func(dst []byte) []byte { return binary.AppendVarint(dst, draw()) }}
}

func (d *avroDrawer) float() float64 {
	return pick(d.Rand, 0, math.Copysign(0, -1), 2, math.NaN(), math.Inf(1), math.Inf(-1),
		math.Ldexp(d.NormFloat64(), d.IntN(200)-100))
}

func (d *avroDrawer) time() avroType {
	millis := func() int64 { return drawMillis(d.Rand) }
	micros := func() int64 { return millis()*1000 + d.Int64N(1000) }
	return pick(d.Rand,
		d.number("int", "date", "DATE", func() int64 { return millis() / 86400000 }),
		d.number("int", "time-millis", "TIME(3)", func() int64 { return d.Int64N(86400000) }),
		d.number("long", "time-micros", "STRING", func() int64 { return d.Int64N(86400000000) }),
		d.number("long", "timestamp-millis", pick(d.Rand, "TIMESTAMP(3)", "TIMESTAMP_LTZ(3)"), millis),
		d.number("long", "timestamp-micros", pick(d.Rand, "TIMESTAMP(6)", "TIMESTAMP_LTZ(6)"), micros),
		d.number("long", "timestamp-nanos", "TIMESTAMP_LTZ(9)", func() int64 { return int64(d.Uint64()) }),
		d.number("long", "local-timestamp-millis", "TIMESTAMP(3)", millis),
		d.number("long", "local-timestamp-micros", "TIMESTAMP(6)", micros))
}

func (d *avroDrawer) scalar() avroType {
	plain := func(kind, column string, draw func([]byte) []byte) avroType {
		return avroType{`"` + kind + `"`, kind, kind, column, nil, draw}
	}
	name, scale := d.name("T"), d.IntN(10)
	return pick(d.Rand, d.time(), d.time(),
		d.number("int", "", "INT", func() int64 { return drawInt(d.Rand, 32) }),
		d.number("long", "", "BIGINT", func() int64 { return drawInt(d.Rand, 64) }),
		plain("boolean", "BOOLEAN", func(dst []byte) []byte { return append(dst, byte(d.IntN(2))) }),
		plain("string", "STRING", func(dst []byte) []byte { return sized(dst, drawText(d.Rand)) }),
		plain("bytes", "BYTES", func(dst []byte) []byte { return sized(dst, pick(d.Rand, "", "\xff")+drawText(d.Rand)) }),
		plain("float", "FLOAT", func(dst []byte) []byte {
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(d.float())))
		}),
		plain("double", "DOUBLE", func(dst []byte) []byte {
			return binary.LittleEndian.AppendUint64(dst, math.Float64bits(d.float()))
		}),
		avroType{`{"type":"string","logicalType":"uuid"}`, "string", "string", "STRING", nil, func(dst []byte) []byte {
			return sized(dst, fmt.Sprintf("%08x-0000-4000-8000-00000000abcd", d.Uint32()))
		}},
		avroType{fmt.Sprintf(`{"type":"enum","name":%q,"symbols":["a","b"]}`, name), name, name, "STRING", nil,
			func(dst []byte) []byte { return binary.AppendVarint(dst, d.Int64N(2)) }},
		avroType{fmt.Sprintf(`{"type":"fixed","name":%q,"size":4}`, name), name, name, "BYTES", nil,
			func(dst []byte) []byte { return binary.BigEndian.AppendUint32(dst, d.Uint32()) }},
		avroType{fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":20,"scale":%d}`, scale), "bytes", "bytes",
			fmt.Sprintf("DECIMAL(20,%d)", scale), nil, func(dst []byte) []byte {
				return sized(dst, string(binary.BigEndian.AppendUint64(nil, uint64(drawInt(d.Rand, 64)))))
			}})
}

func (d *avroDrawer) any(depth int) avroType {
	if depth > 0 && d.IntN(3) == 0 {
		return d.union(depth)
	}
	return d.branch(depth)
}

func (d *avroDrawer) branch(depth int) avroType {
	switch d.IntN(3*min(depth, 1)*2 + 1) {
	case 1, 2:
		return d.record(depth-1, d.IntN(3))
	case 3:
		return d.collection(d.any(depth-1), d.IntN(3) == 0)
	}
	return d.scalar()
}

func (d *avroDrawer) collection(element avroType, isMap bool) avroType {
	draw := func(dst []byte) []byte {
		count := d.IntN(3)
		if count > 0 {
			dst = binary.AppendVarint(dst, int64(count))
		}
		for i := range count {
			if isMap {
				dst = sized(dst, drawText(d.Rand)+strings.Repeat("!", i))
			}
			dst = element.draw(dst)
		}
		return append(dst, 0)
	}
	if isMap {
		return avroType{`{"type":"map","values":` + element.schema + `}`, "map", "map",
			"MAP<STRING, " + element.column + ">", nil, draw}
	}
	return avroType{`{"type":"array","items":` + element.schema + `}`, "array", "array",
		"ARRAY<" + element.column + ">", nil, draw}
}

// record returns a record. The names of its fields are few, so that the records of a union share some.
func (d *avroDrawer) record(depth, size int) avroType {
	name, first := d.name("R"), d.IntN(2)
	t := avroType{label: name, kind: name, column: "STRING"}
	var types []avroType
	var fields []string
	for i := range size {
		f := d.any(depth)
		types, fields = append(types, f), append(fields, fmt.Sprintf(`{"name":"f%d","type":%s}`, first+i, f.schema))
		t.fields = append(t.fields, fmt.Sprintf("f%d %s", first+i, f.column))
		t.column = "ROW<" + strings.Join(t.fields, ", ") + ">"
	}
	t.schema = fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
	t.draw = func(dst []byte) []byte {
		for _, f := range types {
			dst = f.draw(dst)
		}
		return dst
	}
	return t
}

// union returns a union. Its column names the branches, unless it has a map or only one besides null.
func (d *avroDrawer) union(depth int) avroType {
	var branches []avroType
	onlyRecords := d.IntN(3) == 0
	for range 1 + d.IntN(3) {
		b := d.branch(depth)
		if onlyRecords {
			b = d.record(depth-1, d.IntN(3))
		}
		if !slices.ContainsFunc(branches, func(other avroType) bool { return other.kind == b.kind }) {
			branches = append(branches, b)
		}
	}
	t := avroType{column: d.unionColumn(branches)}
	if d.IntN(2) == 0 {
		null := avroType{schema: `"null"`, draw: func(dst []byte) []byte { return dst }}
		branches = slices.Insert(branches, d.IntN(len(branches)+1), null)
	}

	var schemas []string
	for _, b := range branches {
		schemas = append(schemas, b.schema)
	}
	t.schema = "[" + strings.Join(schemas, ",") + "]"
	t.draw = func(dst []byte) []byte {
		i := d.IntN(len(branches))
		return branches[i].draw(binary.AppendVarint(dst, int64(i)))
	}
	return t
}

func (d *avroDrawer) unionColumn(branches []avroType) string {
	if len(branches) == 1 {
		return branches[0].column
	}
	var members []string
	hasFields := false
	for _, b := range branches {
		isRecord := strings.HasPrefix(b.label, "R")
		switch {
		case b.kind == "map":
			return "STRING"
		case isRecord && (b.fields == nil || !hasFields && d.IntN(2) == 0):
			members, hasFields = append(append(members, b.fields...), b.label+" BOOLEAN"), hasFields || b.fields != nil
		default:
			members = append(members, "`"+b.label+"` "+b.column)
		}
	}
	return "ROW<" + strings.Join(members, ", ") + ">"
}

// negativeZero matches that number in the text of a value. It equals zero, and SQL does not keep its sign.
var negativeZero = regexp.MustCompile(`-0\b([^.])`)

func TestACopyOfRandomAvroIsEqual(t *testing.T) { checkCopies(t, drawAvro) }

func drawAvro(t *testing.T, r *rand.Rand) drawn {
	root := (&avroDrawer{Rand: r}).record(3, 1+r.IntN(4))
	parsed, err := avro.Parse(root.schema)
	must(t, err)
	read := func(payload []byte) string {
		var value any
		if rest, err := parsed.Decode(payload, &value, avro.TaggedUnions()); err != nil || len(rest) > 0 {
			t.Fatalf("%x is no value of %s: %v", payload, root.schema, err)
		}
		return negativeZero.ReplaceAllString(fmt.Sprint(value), "0$1")
	}

	d := drawn{
		schema:  root.schema,
		options: "'format' = 'avro', 'weir.schema.text' = " + sqlText(root.schema),
		columns: []string{"(" + strings.Join(root.fields, ", ") + ")"},
		differ: func(original, copied []byte) string {
			if read(original) == read(copied) {
				return ""
			}
			return fmt.Sprintf("%s\nhas become\n%s", read(original), read(copied))
		},
	}
	for range drawnValues {
		d.payloads = append(d.payloads, root.draw([]byte{}))
	}
	return d
}
