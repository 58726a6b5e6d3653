package revision

import (
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
)

func TestDefaultNetChangesDoNotCountInPlanVersion1(t *testing.T) {
	revisions := func(emit string) (own, earlier string) {
		c, err := config.ParseWith("job.yaml", []byte(`{version: 1, job: j,
			sources: {t: {topic: t, format: json, table: true}}, sinks: {o: {from: t, topic: o, key: b`+emit+`}}}`), nil)
		if err != nil {
			t.Fatal(err)
		}
		s := &settings.Settings{Job: "j", Graph: c.Graph}
		if own, err = Of(s); err != nil {
			t.Fatal(err)
		}
		return own, Earlier(s)[0]
	}

	netted, nettedEarlier := revisions("")
	each, eachEarlier := revisions(", emit: every_update")
	if netted == each || nettedEarlier != eachEarlier {
		t.Errorf("the revisions are %s and %s, and were %s and %s", netted, each, nettedEarlier, eachEarlier)
	}
}

// TestPipelinesThatDoNotFit have different digests: instances that have them must not exchange
// rows, nor take turns at coordinating.
func TestPipelinesThatDoNotFit(t *testing.T) {
	digests := map[string]string{}
	for _, c := range []struct{ amount, ledger string }{
		{"int", "j-weir-ledger"}, {"float", "j-weir-ledger"}, {"int", "another"},
	} {
		g, faults := topology.Compile(topology.Spec{
			Job: "j",
			Sources: []topology.SourceSpec{
				{
					Name: "in", Topic: "in", Format: "json",
					Fields: []topology.NamedText{{Name: "user", Text: "string"}, {Name: "amount", Text: c.amount}},
				},
			},
			Operators: []topology.OperatorSpec{
				{Name: "slim", From: []string{"in"}, Args: spectest.Map("user", "user", "amount", "amount")},
				{Name: "big", From: []string{"slim"}, Key: "user", Args: spectest.Aggregate("n", "count(amount > 100)")},
			},
			Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"big"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		s := &settings.Settings{Job: "j", Graph: g, Ledger: c.ledger}
		s.Checkpoint.Transactions = 3
		digest, err := Of(s)
		if err != nil {
			t.Fatal(err)
		}
		if other, taken := digests[digest]; taken {
			t.Errorf("%+v has the digest of %s", c, other)
		}
		digests[digest] = c.amount + " " + c.ledger
	}
}
