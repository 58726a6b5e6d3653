package cli

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/topology"
)

func TestDevEscapesSingleCharacters(t *testing.T) {
	for _, c := range []struct{ output, value, want string }{
		{"text", "{\"a\":\"é\u009b\x7f\u202e\"}", `t  -  {"a":"é\u009b\u007f\u202e"}`},
		{"text", "é\u009b\x7f\u202e", `t  -  é\u009b\x7f\u202e`},
		{"text", "a\n\x7f", "t  -  0x610a7f"},
		{"text", "a\xff", "t  -  0x61ff"},
		{"json", "a\x7f", `{"topic":"t","key":null,"value":"0x617f"}`},
	} {
		var out strings.Builder
		err := writeResults(&out, topology.Spec{}, []string{"t"},
			map[string][]embedded.Record{"t": {{Value: []byte(c.value)}}}, c.output)
		if err != nil || out.String() != c.want+"\n" {
			t.Errorf("%q as %s: got %q and %v, want %q", c.value, c.output, out.String(), err, c.want)
		}
	}
}
