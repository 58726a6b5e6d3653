package avro

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestOptionalValuesNeedNoRanking(t *testing.T) {
	for seed := range uint64(600) {
		g := generator{Rand: rand.New(rand.NewPCG(seed, 31))}
		typ := g.any(2)
		if typ.class == "union" || typ.class == "null" {
			continue
		}
		branches := [][]any{{"null", typ.schema}, {typ.schema, "null"}, {typ.schema}, {"null"}}[seed%4]
		m := mustParse(t, marshal(t, branches))

		for _, source := range []randomType{typ, typ, g.any(1), g.leaf(), g.leaf(), g.leaf()} {
			_, value := source.value()
			outcome := func(encode func(*encoder, []byte, *node, []byte, int) ([]byte, error)) string {
				e := new(encoder)
				e.begin(0, 0, Guide{})
				out, err := encode(e, nil, m.root, []byte(marshal(t, value)), 0)
				if err != nil {
					return err.Error()
				}
				return fmt.Sprintf("%x", out)
			}
			if got, want := outcome((*encoder).optional), outcome((*encoder).union); got != want {
				t.Fatalf("seed %d: %v as %s gives %s, want %s", seed, value, m.root, got, want)
			}
		}
	}
}
