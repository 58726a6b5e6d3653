package schemas

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const orderEvents = `{"type":"record","name":"Envelope","fields":[{"name":"op","type":"string"},
{"name":"before","type":{"type":"record","name":"Row",
  "fields":[{"name":"id","type":"int"},{"name":"shop","type":"string"}]}},
{"name":"after","type":"Row"}]}`

const copyOfOrders = "sources: {in: {topic: in, %s}}\nsinks: {out: {from: in, topic: out, format: json}}"

func TestAvroChangeEventsHaveTheKeysOfTheirRows(t *testing.T) {
	for _, hasKeys := range []bool{false, true} {
		r := newRig(t)
		encode := r.avro("in-value", orderEvents)
		source := "format: avro, envelope: debezium, primary_key: [id]"

		var key []byte
		if hasKeys {
			const schema = `{"type":"record","name":"Key","fields":[{"name":"shop","type":"string"}]}`
			key = r.avro("in-key", schema)(map[string]any{"shop": "a"})
		} else {
			source += ", key_format: raw"
		}

		row := func(id int) any { return map[string]any{"id": id, "shop": "a"} }
		event := func(op string, before, after int) record.Record {
			value := encode(map[string]any{"op": op, "before": row(before), "after": row(after)})
			return record.Record{Key: key, Value: value}
		}
		r.start(fmt.Sprintf(copyOfOrders, source), offline.Options{}).
			run(event("c", 0, 1), event("c", 0, 2), event("u", 1, 3), event("d", 2, 0), record.Record{Key: key}).
			want("out", `1 {"id":1,"shop":"a"}`, `2 {"id":2,"shop":"a"}`, "1", `3 {"id":3,"shop":"a"}`, "2")
	}
}

func TestTheOldKeyIsConvertedLikeTheNewOne(t *testing.T) {
	const source = "format: json, envelope: debezium, primary_key: [s, n], decimals: {n: 2}"
	newRig(t).start(fmt.Sprintf(copyOfOrders, source), offline.Options{}).
		run(keyed("k", change("c", `{"s":"","n":"AJY="}`)), keyed("k", `{"op":"d","before":{"n":"AJY=","s":""}}`)).
		want("out", `{"n":1.5,"s":""} {"s":"","n":1.50}`, `{"n":1.5,"s":""}`)
}

func TestAnInvalidPrimaryKeyIsRefused(t *testing.T) {
	r := newRig(t)
	r.avro("in-value", orderEvents)
	for source, want := range map[string]string{
		"format: json, table: true, primary_key: id":                         "needs envelope: debezium",
		"format: json, envelope: debezium, primary_key: [id, id]":            "listed twice",
		"format: avro, key_format: raw, envelope: debezium, primary_key: di": `no column "di"`,
	} {
		_, err := r.load(fmt.Sprintf(copyOfOrders, source))
		wantError(t, err, want)
	}
}

// The old row is read after the Kafka key, which is long enough here to reach it in shared memory.
func TestDecodingTheKeyLeavesTheOldRowIntact(t *testing.T) {
	const pipeline = "sources: {in: {topic: in, format: avro, envelope: debezium, table: true}}\n" +
		"operators: {own: {from: in, filter: 'value.shop != \"b\"'}}\n" +
		"sinks: {out: {from: own, topic: out, format: json}}"
	const keySchema = `{"type":"record","name":"Key","fields":[{"name":"shop","type":"string"}]}`
	r := newRig(t)
	encode, encodeKey := r.avro("in-value", orderEvents), r.avro("in-key", keySchema)
	deletion := func(shop string) record.Record {
		row := map[string]any{"id": 1, "shop": shop}
		return record.Record{
			Key:   encodeKey(map[string]any{"shop": shop}),
			Value: encode(map[string]any{"op": "d", "before": row, "after": row}),
		}
	}

	r.start(pipeline, offline.Options{}).
		run(deletion("a"), deletion("b"), deletion("the corner shop")).
		want("out", "a", "the corner shop")
}
