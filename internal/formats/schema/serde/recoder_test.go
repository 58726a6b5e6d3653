package serde_test

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

func recoderOf(t *testing.T, r *rig, o serde.Options, typ *schema.Type) *serde.Recoder {
	t.Helper()
	w := must(r.Writer(t.Context(), o, "shop.Order", typ))
	if err := w.Register(t.Context()); err != nil {
		t.Fatal(err)
	}
	return must(w.NewRecoder())
}

func TestOnlyEqualValuesAreRecoded(t *testing.T) {
	const (
		value = `{"id":1,"note":"YQ=="}`
		proto = `syntax = "proto3"; message Order { int64 id = 1; string note = 2; }`
		plain = `{"type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}}}`
	)
	avro := avroRecord("Order", "id:long", "note:string")
	r := newRig(t)
	r.setLevel("NONE")
	for _, c := range []struct {
		format, text, was, is string
		equal                 bool
	}{
		{serde.Avro, avro, `"long"`, `["null","long"]`, true},
		{serde.Avro, avro, `"string"`, `"bytes"`, false},
		{serde.Avro, avro, `"id"`, `"key"`, false},
		{serde.Avro, avro, `"Order"`, `"Sale"`, false},
		{serde.Avro, avro, `,{"name":"note","type":"string"}`, "", false},
		{serde.Avro, avro, `]`, `,{"name":"more","type":"long","default":0}]`, false},
		{serde.Protobuf, proto, "note = 2", "note = 3", true},
		{serde.Protobuf, proto, "string note = 2;", "", false},
		{serde.JSONSchema, plain, `{"type"`, `{"description":"An order","type"`, true},
	} {
		for _, framing := range []string{serde.PrefixFraming, serde.HeaderFraming} {
			o := serde.Options{Format: c.format, Topic: "orders", Framing: framing, File: writeFiles(t, "a", c.text)}
			got := []record.Record{write(t, r.Catalog, o, nil, value), {}, {Value: []byte("junk")}, prefixed(999, "")}
			want := slices.Clone(got)
			o.File = writeFiles(t, "b", strings.Replace(c.text, c.was, c.is, 1))
			if c.equal {
				want[0] = write(t, r.Catalog, o, nil, value)
			}
			if reflect.DeepEqual(got, want) == c.equal {
				t.Fatalf("%s has not changed the ID", c.is)
			}

			if err := recoderOf(t, r, o, nil).Recode(t.Context(), got); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s, %s to %s: got %v and %v, want %v", framing, c.was, c.is, got, err, want)
			}
		}
	}
}

func TestOnlyAnotherIDNeedsTheRegistryForRecoding(t *testing.T) {
	r, o := newRig(t), serde.Options{Format: serde.Avro, Topic: "orders"}
	own := write(t, r.Catalog, o, stream("id"), `{"id":1}`)
	recoder := recoderOf(t, r, o, stream("id"))
	r.intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := recoder.Recode(ended, []record.Record{own}); err != nil {
		t.Errorf("the ID of the writer was looked up: %v", err)
	}
	if recoder.Recode(ended, []record.Record{prefixed(999, "")}) == nil {
		t.Error("another ID was not looked up")
	}
}
