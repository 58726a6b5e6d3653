package serde_test

import (
	"context"
	"net/http"
	"reflect"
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
	const value = `{"id":1,"note":"YQ=="}`
	nullable, binary := stream("id", "note$"), stream("id", "note$")
	nullable.Fields[0].Type.Nullable = true
	binary.Fields[1].Type.Kind = schema.Bytes

	eachFormat(t, func(t *testing.T, r *rig, o serde.Options) {
		r.setLevel("NONE")
		for _, o.Framing = range []string{serde.PrefixFraming, serde.HeaderFraming} {
			former := write(t, r.Catalog, o, stream("id", "note$"), value)
			cases := map[*schema.Type]record.Record{nullable: write(t, r.Catalog, o, nullable, value)}
			if reflect.DeepEqual(former, cases[nullable]) {
				t.Fatal("the schema has not changed")
			}
			if o.Format == serde.Avro {
				cases[binary], cases[stream("id")], cases[stream("key", "note$")] = former, former, former
			}

			for typ, recoded := range cases {
				got := []record.Record{former, {}, {Value: []byte("junk")}, prefixed(999, "")}
				want := append([]record.Record{recoded}, got[1:]...)
				if err := recoderOf(t, r, o, typ).Recode(t.Context(), got); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%s, %s: got %v and %v, want %v", o.Framing, outline(typ), got, err, want)
				}
			}
		}
	})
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
