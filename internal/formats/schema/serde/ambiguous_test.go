package serde_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema/serde"
)

func TestWarnsOnceOfARecordWithTwoReadings(t *testing.T) {
	const box = `syntax = "proto3"; message Box { map<string, string> tags = 1; message Packed {} message Refunded {} }`
	events := serde.Options{Format: serde.Protobuf, Records: []string{"Box.Packed", "Box.Refunded"}, TypeField: "kind"}
	for _, c := range []struct {
		options                     serde.Options
		schema, payload, json, warn string
	}{
		{events, box, "\x04\x00\x00", `{"kind":"Box.Packed"}`, ""},
		{events, box, "\x04\x00\x02", `{"kind":"Box.Refunded"}`, "record=Box.Refunded other=Box.Packed"},
		{events, box, "\x04\x00\x04", `{"kind":"Box.Refunded"}`, ""},
		{serde.Options{Format: serde.Avro}, `"bytes"`, "hi", `"aGk="`, ""},
		{serde.Options{Format: serde.Avro}, `"bytes"`, "\x04hi", `"BGhp"`, "its own length"},
	} {
		r := newRig(t)
		var log strings.Builder
		catalog := serde.NewCatalog(r.direct, slog.New(slog.NewTextHandler(&log, nil)))
		t.Cleanup(catalog.Close)
		in := prefixed(r.register("orders-value", c.schema), c.payload)
		c.options.Topic = "orders"
		reader := must(catalog.Reader(t.Context(), c.options))
		for range 2 {
			newSource(t, reader, nil).expect(in, c.json)
		}
		if got := log.String(); strings.Count(got, "\n") != min(len(c.warn), 1) || !strings.Contains(got, c.warn) {
			t.Errorf("%q: the log is %q", c.payload, got)
		}
	}
}
