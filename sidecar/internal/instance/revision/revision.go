package revision

import (
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// length is the number of hexadecimal digits in a revision.
const length = 12

// Of returns the revision of the pipeline in s. It does not use Kafka.
func Of(s *settings.Settings) (string, error) {
	sum, err := Digest(s)
	if err != nil {
		return "", err
	}
	return Short(sum), nil
}

// Earlier returns the revision that release fd4853a gives to the pipeline in s, provided that it
// plans the same steps. The result is empty if Of fails.
func Earlier(s *settings.Settings) string {
	sum, err := digestWith(s, plans.DigestInVersion1)
	if err != nil {
		return ""
	}
	return Short(sum)
}

// Short returns the revision that belongs to a result of Digest.
func Short(sum string) string { return digest.Of([]byte(sum))[:length] }

// Digest returns the value by which peers compare their pipelines. It is independent of partition
// counts. It covers the guarantee and the ledger, because successive coordinators must agree on
// which checkpoint is committed.
func Digest(s *settings.Settings) (string, error) { return digestWith(s, withNettedSinks) }

// withNettedSinks adds to plans.Digest the sinks whose steps the basic plan p lacks.
func withNettedSinks(p *topology.Plan, g *topology.Graph) string {
	sum, netted := plans.Digest(p, g), topology.NettedByDefault(g)
	if len(netted) == 0 {
		return sum
	}
	return digest.Of([]byte(sum + " nets " + strings.Join(netted, " ")))
}

func digestWith(s *settings.Settings, ofPlan func(*topology.Plan, *topology.Graph) string) (string, error) {
	g := s.Graph
	inputs, outputs := g.Topics()
	partitions := topology.Partitions{}
	for _, topics := range [][]string{inputs, outputs} {
		for _, t := range topics {
			partitions[t] = 1
		}
	}
	p, err := topology.NewBasicPlan(g, partitions, 1, 0)
	if err != nil {
		return "", &failure.PlanError{Cause: err}
	}
	sum := ofPlan(p, g)
	if s.Until != "" { // an instance without the same bound must not get subtasks
		sum = digest.Of([]byte(sum + " until " + s.Until))
	}
	switch {
	case !s.ExactlyOnce():
		sum += "-at-least-once"
	case s.Ledger != config.UsualLedger(s.Job):
		sum = digest.Of([]byte(sum + s.Ledger))
	}
	return sum, nil
}
