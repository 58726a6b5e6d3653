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

// Earlier returns the revisions that binaries with the plan versions 1 to 5 give to the pipeline in
// s, provided that they plan the same steps. The result is empty if Of fails. Bounded runs and
// repairs store the revision of their pipeline, and a digest cannot be converted. So after an
// upgrade, callers need the result to recognize a stored revision as that of the same pipeline.
func Earlier(s *settings.Settings) (revisions []string) {
	for _, ofPlan := range []planDigest{
		plans.DigestInVersion1, withNettedSinks(plans.DigestInVersion(2)),
		withNettedSinks(withProvisionalSinks(plans.DigestInVersion(3))),
		withNettedSinks(withProvisionalSinks(plans.DigestInVersion(4))),
		withNettedSinks(withProvisionalSinks(plans.DigestInVersion(5))),
	} {
		sum, err := digestWith(s, ofPlan)
		if err != nil {
			return nil
		}
		revisions = append(revisions, Short(sum))
	}
	return revisions
}

// Short returns the revision that belongs to a result of Digest.
func Short(sum string) string { return digest.Of([]byte(sum))[:length] }

// Digest returns the value by which peers compare their pipelines. It is independent of partition
// counts. It covers the guarantee and the ledger, because successive coordinators must agree on
// which checkpoint is committed.
func Digest(s *settings.Settings) (string, error) {
	return digestWith(s, withPositions(withNullChecks(withNettedSinks(withProvisionalSinks(plans.Digest)))))
}

// withProvisionalSinks adds to a digest the database sinks that send every deletion twice: as a
// provisional tombstone at once, and again if the row does not return. See package deletion.
func withProvisionalSinks(ofPlan planDigest) planDigest {
	return func(p *topology.Plan, g *topology.Graph) string {
		sum := ofPlan(p, g)
		for i := range g.Sinks {
			if k := &g.Sinks[i]; topology.DestinationOf(k).Table != nil && topology.TombstonesOf(g, k.Topic).AllHeld {
				sum = digest.Of([]byte(sum + " announces " + k.Name))
			}
		}
		return sum
	}
}

// planDigest computes the digest of a plan as one plan version defines it.
type planDigest func(*topology.Plan, *topology.Graph) string

// withNettedSinks adds to a digest the sinks that write net changes by default, which is only the
// last row of each key in a checkpoint. The plan that digestWith builds (topology.NewBasicPlan) has
// no steps for that, so its digest alone would not tell such sinks from others.
func withNettedSinks(ofPlan planDigest) planDigest {
	return func(p *topology.Plan, g *topology.Graph) string {
		sum, netted := ofPlan(p, g), topology.NettedByDefault(topology.WithNettedCopies(g))
		if len(netted) == 0 {
			return sum
		}
		return digest.Of([]byte(sum + " nets " + strings.Join(netted, " ")))
	}
}

// digestWith plans the pipeline with one partition per topic and one subtask, so that neither count
// affects the digest. It then adds the end of a bounded run (Until), the guarantee and the name of
// the ledger, each only if it differs from the default.
func digestWith(s *settings.Settings, ofPlan planDigest) (string, error) {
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
