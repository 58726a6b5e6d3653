package plans

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Digest returns a value that is equal for plans whose instances can exchange records. It covers
// the column types, because rows are sent without them. It covers the plan version, because
// the subtasks of two versions need not understand each other. It covers the schemas that the pipeline
// chooses, because an edit of one may give the same payload another row.
func Digest(p *topology.Plan, g *topology.Graph) string {
	b := g.Blueprint()
	sum := digestOf(topology.PlanVersion, p, b)
	for i := range g.Sources {
		// The description of such a source is the same, but its subtasks exchange other progress.
		if s := &g.Sources[i]; s.Time.IsEventTime() && s.Time.FollowTable {
			sum = digest.Of([]byte(sum + " waits for " + s.Name))
		}
	}
	if schemas := topology.ChosenSchemas(b); schemas != "" {
		return digest.Of([]byte(sum + " reads " + schemas))
	}
	return sum
}

// DigestInVersion1 returns the digest that a binary with plan version 1 computes if it plans the
// same steps. The job graph of that version lacks the field KeptTimestamps.
//
// The revision of a pipeline is made from this digest. The DigestInVersion functions serve to
// compute the revisions that the same pipeline has in earlier plan versions.
func DigestInVersion1(p *topology.Plan, g *topology.Graph) string {
	b := *g.Blueprint()
	b.KeptTimestamps = nil
	return digestOf(1, p, &b)
}

// DigestInVersion returns the Digest of a binary with the given plan version, from 2 on, that plans
// the same steps.
func DigestInVersion(version int) func(*topology.Plan, *topology.Graph) string {
	return func(p *topology.Plan, g *topology.Graph) string { return digestOf(version, p, g.Blueprint()) }
}

// digestOf hashes the plan version, the plan, the stored job graph b, and the input schema of each
// step (Step.Takes). A change to the JSON below changes the digest of every pipeline, and instances
// with different digests do not work together.
func digestOf(version int, p *topology.Plan, b *topology.Blueprint) string {
	var takes []string
	for _, s := range p.Steps {
		takes = append(takes, s.Takes)
	}
	text, _ := json.Marshal(struct { // these types always marshal
		Version       int
		Plan          topology.Description
		Blueprint     *topology.Blueprint
		Takes         []string
		CanonicalKeys []string           `json:",omitempty"`
		Backfill      *topology.Backfill `json:",omitempty"`
	}{version, p.Describe(), b, takes, p.CanonicalKeys(), p.Backfill})
	if version < firstWithExact {
		text = bytes.ReplaceAll(text, []byte(`,"exact":true`), nil)
	}
	return digest.Of(text)
}

// firstWithExact is the first plan version in which an aggregate of the job graph has the member exact.
const firstWithExact = 6

// Outputs returns the output topics of p for package txsink.
func Outputs(p *topology.Plan) []txsink.Output {
	var outputs []txsink.Output
	for _, o := range p.Outputs {
		outputs = append(outputs, txsink.Output{Topic: o.Topic, Partitions: o.Partitions})
	}
	return outputs
}

// SourceIndex returns the index of the named source in p, or -1.
func SourceIndex(p *topology.Plan, name string) int {
	return slices.IndexFunc(p.Sources, func(s topology.Source) bool { return s.Name == name })
}

// Owned returns the partitions of each source that subtasks read, and the number of key groups that they own.
func Owned(p *topology.Plan, subtasks []int) (partitions map[string][]int32, groups int) {
	partitions = map[string][]int32{}
	for _, src := range p.Sources {
		for partition, owner := range src.Owner {
			if slices.Contains(subtasks, int(owner)) {
				//nolint:gosec // the number of partitions fits
				partitions[src.Name] = append(partitions[src.Name], int32(partition))
			}
		}
	}
	for _, owner := range p.Owners {
		if slices.Contains(subtasks, int(owner)) {
			groups++
		}
	}
	return partitions, groups
}

// KeyedSteps returns the number of state stores of one subtask.
func KeyedSteps(p *topology.Plan) (n int) {
	for i := range p.Steps {
		if p.Steps[i].Keyed {
			n++
		}
	}
	return n
}
