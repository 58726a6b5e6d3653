package serde_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

// stream returns a record type. A field whose name ends with $ is a string, and any other an int.
func stream(names ...string) *schema.Type {
	t := &schema.Type{Kind: schema.Record}
	for _, name := range names {
		kind := schema.Int
		if strings.HasSuffix(name, "$") {
			kind = schema.String
		}
		t.Fields = append(t.Fields, schema.Field{Name: strings.TrimSuffix(name, "$"), Type: &schema.Type{Kind: kind}})
	}
	return t
}

// write starts a sink and encodes one value.
func write(t *testing.T, c *serde.Catalog, o serde.Options, typ *schema.Type, value string) record.Record {
	t.Helper()
	o.Topic = "orders"
	w, err := c.Writer(t.Context(), o, "shop.Order", typ)
	if err == nil {
		err = w.Register(t.Context())
	}
	if err != nil {
		t.Error(err)
		return record.Record{}
	}
	e := must(w.NewEncoder())
	r := record.Record{Value: must(e.Encode(nil, []byte(value)))}
	if h, ok := e.Header(); ok {
		r.Headers = append(r.Headers, h)
	}
	return r
}

func (r *rig) expectVersions(subject string, want ...int) {
	r.t.Helper()
	if got, err := r.direct.Versions(r.t.Context(), subject); !slices.Equal(got, want) {
		r.t.Errorf("subject %s has the versions %v (%v), want %v", subject, got, err, want)
	}
}

func eachFormat(t *testing.T, test func(*testing.T, *rig, serde.Options)) {
	for _, format := range serde.Formats() {
		t.Run(format, func(t *testing.T) { test(t, newRig(t), serde.Options{Format: format, Topic: "orders"}) })
	}
}

func TestDerivedSchemaRoundTrip(t *testing.T) {
	const value = `{"id":1,"note":"x"}`
	eachFormat(t, func(t *testing.T, r *rig, o serde.Options) {
		w := must(r.Writer(t.Context(), o, "shop.Order", stream("id", "note$")))
		r.expectVersions("orders-value")
		if _, err := w.NewEncoder(); err == nil {
			t.Error("NewEncoder works before Register")
		}
		for _, o.Framing = range []string{"", serde.HeaderFraming, serde.NoFraming} {
			written := write(t, r.Catalog, o, stream("id", "note$"), value)
			if hasHeader := len(written.Headers) > 0 &&
				serde.IsSchemaHeader(written.Headers[0].Key, false); hasHeader != (o.Framing == serde.HeaderFraming) {
				t.Errorf("framing %q gives the headers %q", o.Framing, written.Headers)
			}
			open(t, r.Catalog, o).expect(written, value)
		}
		r.expectVersions("orders-value", 1)
	})
}

// The ID may differ: in JSON Schema, the latest version still describes the older records.
func TestOlderPipelineFindsItsSchema(t *testing.T) {
	eachFormat(t, func(t *testing.T, r *rig, o serde.Options) {
		first := write(t, r.Catalog, o, stream("id"), `{"id":1}`)
		second := write(t, r.Catalog, o, stream("count", "id"), `{"count":2,"id":1}`)
		write(t, r.Catalog, o, stream("count", "id", "note$"), `{"count":2,"id":1,"note":""}`)
		r.setLevel("FULL_TRANSITIVE")
		if again := write(t, r.Catalog, o, stream("id"), `{"id":1}`); !bytes.HasSuffix(again.Value, first.Value[5:]) {
			t.Errorf("the first pipeline writes %x, earlier %x", again.Value, first.Value)
		}
		if again := write(t, r.Catalog, o, stream("count", "id"), `{"count":2,"id":1}`); !bytes.HasSuffix(again.Value,
			second.Value[5:]) {
			t.Errorf("the second pipeline writes %x, earlier %x", again.Value, second.Value)
		}
		r.expectVersions("orders-value", 3, 2, 1)
	})
}

func TestInstancesRegisterAtOnce(t *testing.T) {
	eachFormat(t, func(t *testing.T, r *rig, o serde.Options) {
		write(t, r.Catalog, o, stream("id"), `{"id":1}`)
		var instances sync.WaitGroup
		for range 6 {
			instances.Go(func() { write(t, r.Catalog, o, stream("count", "id"), `{"count":2,"id":1}`) })
		}
		instances.Wait()
		r.expectVersions("orders-value", 2, 1)
	})
}

func TestIncompatibleSchemaNamesTheField(t *testing.T) {
	eachFormat(t, func(t *testing.T, r *rig, o serde.Options) {
		late := must(r.Writer(t.Context(), o, "shop.Order", stream("id", "total$")))
		write(t, r.Catalog, o, stream("id", "total"), `{"id":1,"total":2}`)
		_, err := r.Writer(t.Context(), o, "shop.Order", stream("id", "total$"))
		expectOptionError(t, err, "", "total")
		expectOptionError(t, late.Register(t.Context()), "",
			"incompatible with subject orders-value: against version 1, total")
		r.expectVersions("orders-value", 1)
	})
}

func TestForwardCompatibilityNamesTheField(t *testing.T) {
	r := newRig(t)
	r.setLevel("FORWARD")
	r.register("orders-value", avroRecord("shop.Order", "id:long", "total:long"))
	_, err := r.Writer(t.Context(),
		serde.Options{Format: serde.Avro, Topic: "orders", File: writeFiles(t, "o.avsc", orderV1)}, "", nil)
	expectOptionError(t, err, "", "against version 1, total")
}

func TestRegisteredSchemaNeedsNoWritePermission(t *testing.T) {
	r := newRig(t)
	v1, v2 := r.register("orders-value", orderV1), r.register("orders-value", orderV2)
	r.intercept(func(w http.ResponseWriter, req *http.Request) bool {
		writes := req.Method == http.MethodPost && strings.HasSuffix(req.URL.Path, "/versions")
		if writes {
			w.WriteHeader(http.StatusForbidden)
		}
		return writes
	})
	for _, c := range []struct {
		options serde.Options
		want    record.Record
	}{
		{serde.Options{Version: "1"}, prefixed(v1, "\x02")},
		{serde.Options{Version: "latest"}, prefixed(v2, "\x02\x08none")},
		{serde.Options{File: writeFiles(t, "order.avsc", orderV1)}, prefixed(v1, "\x02")},
	} {
		c.options.Format = serde.Avro
		if got := write(t, r.Catalog, c.options, stream("id"), `{"id":1}`); !bytes.Equal(got.Value, c.want.Value) {
			t.Errorf("%+v: wrote %x, want %x", c.options, got.Value, c.want.Value)
		}
	}
	err := must(r.Writer(t.Context(), avroOptions, "shop.Order", stream("id"))).Register(t.Context())
	if !registry.Unavailable(err) || !strings.Contains(err.Error(), "permissions") {
		t.Errorf("a new schema: got %v", err)
	}
}

func TestSinkSubjects(t *testing.T) {
	r := newRig(t)
	for subject, o := range map[string]serde.Options{
		"orders-key":        {Key: true},
		"shop.Order":        {Strategy: serde.RecordStrategy},
		"orders-shop.Other": {Strategy: serde.TopicRecordStrategy, Records: []string{"shop.Other"}},
		"chosen":            {Strategy: serde.RecordStrategy, Subject: "chosen"},
	} {
		o.Format = serde.Avro
		write(t, r.Catalog, o, stream("id"), `{"id":1}`)
		r.expectVersions(subject, 1)
	}
}

func TestSinkWritesMessageIndexes(t *testing.T) {
	r := newRig(t)
	id := r.register("orders-value", shopProto)
	o := serde.Options{Format: serde.Protobuf, Version: "latest", Records: []string{"Cancelled"}}
	if got, want :=
		write(t, r.Catalog, o, nil, `{"id":1}`), prefixed(id, "\x02\x04\x08\x01"); !bytes.Equal(got.Value, want.Value) {
		t.Errorf("wrote %x, want %x", got.Value, want.Value)
	}
	o.Framing = serde.HeaderFraming
	empty := write(t, r.Catalog, o, nil, `{}`)
	if empty.Value == nil {
		t.Error("an empty message became a tombstone")
	}
	open(t, r.Catalog, o).expect(empty, `{"id":0,"reason":""}`)
}

func TestWriterMistakes(t *testing.T) {
	r := newRig(t)
	r.register("orders-value", orderV1)
	file := writeFiles(t, "order.avsc", orderV1)
	for _, c := range []struct {
		catalog      *serde.Catalog
		options      serde.Options
		typ          *schema.Type
		option, want string
	}{
		{r.Catalog, serde.Options{}, nil, "", "give a schema with file or version"},
		{r.Catalog, serde.Options{}, &schema.Type{}, "", "fields of the stream are unknown"},
		{r.Catalog, serde.Options{Version: "1"}, stream("id", "extra"), "", "do not fit subject orders-value: extra"},
		{r.Catalog, serde.Options{File: file}, stream("other"), "", "id"},
		{r.Catalog, serde.Options{Version: "1", Subject: "absent"}, nil, "", "remove version"},
		{r.Catalog, serde.Options{Records: []string{"a", "b"}}, nil, "record", "expected one"},
		{withoutRegistry(t), serde.Options{}, stream("id"), "", "schema_registry.url"},
		{withoutRegistry(t), serde.Options{File: file, Framing: serde.PrefixFraming}, nil, "framing", "needs a schema ID"},
	} {
		c.options.Format, c.options.Topic = serde.Avro, "orders"
		_, err := c.catalog.Writer(t.Context(), c.options, "shop.Order", c.typ)
		expectOptionError(t, err, c.option, c.want)
	}
}

func TestOnlyNewListsAndMapsTakeNulls(t *testing.T) {
	withElements := func(element schema.Type, kinds ...schema.Kind) *schema.Type {
		typ := stream("old", "added")
		typ.Fields = typ.Fields[:len(kinds)]
		for i, kind := range kinds {
			typ.Fields[i].Type = &schema.Type{Kind: kind, Element: &element}
		}
		return typ
	}
	released, current := schema.Type{Kind: schema.Int}, schema.Type{Kind: schema.Int, NullableIfNew: true}
	r, o := newRig(t), serde.Options{Format: serde.Avro, Topic: "orders"}
	first := write(t, r.Catalog, o, withElements(released, schema.List), `{"old":[1]}`)
	r.setLevel("FULL_TRANSITIVE")

	for range 2 { // the second round follows a later version
		again := write(t, r.Catalog, o, withElements(current, schema.List), `{"old":[1]}`)
		if !bytes.Equal(again.Value, first.Value) {
			t.Errorf("the running job writes %x, earlier %x", again.Value, first.Value)
		}
		write(t, r.Catalog, o, withElements(current, schema.List, schema.Map), `{"old":[1],"added":{"a":null}}`)
	}
	r.expectVersions("orders-value", 2, 1)

	w := must(r.Writer(t.Context(), o, "shop.Order", withElements(current, schema.List)))
	_, err := must(w.NewEncoder()).Encode(nil, []byte(`{"old":[null]}`))
	if err == nil || !strings.Contains(err.Error(), "schema.version") {
		t.Errorf("the error lacks the remedy: %v", err)
	}
}
