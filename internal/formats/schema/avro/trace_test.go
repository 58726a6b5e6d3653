package avro

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Checkpoints store traces with the records that wait.
func TestATraceKeepsItsStoredForm(t *testing.T) {
	m := mustParse(t, record("id", `"long"`, "all", `{"type":"map","values":["long",`+named("A", "x", `"int"`)+`]}`))
	payload := append(append(longs(7, 2, 1), 'a'), append(append(longs(0, 5, 1), 'b'), longs(1, 5, 0)...)...)

	const want = "\x02R\x06all\x22\x06map\x02a\x0a\x08long\x02b\x04\x02A"
	if got := NewTracer(m, schema.DecodeOptions{}).Append(nil, payload); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := NewTracer(m, schema.DecodeOptions{}).Append(nil, payload[:5]); got != nil {
		t.Errorf("a corrupt payload has the trace %q", got)
	}
}
