package lasting

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

// This file has the Keeper's part in package rates.

// RatesAfterEdit returns the rates of the checkpoint last that apply to the pipeline g, which has
// the given revision. An edit may change what is normal, so the operators of a changed query start
// anew. The fields of a source keep their rates for as long as the pipeline reads them.
func RatesAfterEdit(g *topology.Graph, revision string, last *checkpoint.Manifest) rates.Table {
	if last.Rates.Revision == revision || len(last.Rates.Rates) == 0 {
		return rates.Table{Revision: revision, Rates: last.Rates.Rates}
	}

	unchanged := topology.UnchangedOutputs(g, []byte(last.Plan))
	fields := FieldsOfSources(g, g.WatchWarnings().Fields())
	kept := slices.DeleteFunc(slices.Clone(last.Rates.Rates), func(r rates.Rate) bool {
		if r.Part == rates.InputPart {
			return !slices.Contains(fields[r.Node], r.Field)
		}
		return !slices.ContainsFunc(TopicsOf(g, stepname.Owner(r.Node)), func(topic string) bool { return unchanged[topic] })
	})
	return rates.Table{Revision: revision, Rates: kept}
}

// MatchedJoins returns the steps of the joins that have ever had a match.
func (s *Start) MatchedJoins() (steps []string) {
	for _, r := range s.Rates.Rates {
		if r.Field == "" {
			steps = append(steps, r.Node)
		}
	}
	return steps
}

// observe keeps the observations of a report until its checkpoint is complete. A replay reads old
// records, which tell nothing about the present rates. The caller holds the lock.
func (k *Keeper) observe(r *control.Report) {
	for _, o := range r.Rates {
		if k.start.Replays {
			o.Counts = rates.Counts{}
		}
		k.mu.observed[r.Checkpoint] = append(k.mu.observed[r.Checkpoint], o)
	}
}

// nextRates folds the observations of checkpoint n into the rates, and logs each new warning once.
func (k *Keeper) nextRates(n record.CheckpointID) rates.Table {
	k.mu.Lock()
	observed := k.mu.observed[n]
	delete(k.mu.observed, n)
	table := k.mu.rates.After(observed)
	k.mu.rates, k.mu.unseen = table, nil
	for _, o := range observed {
		isSame := func(was rateWarning) bool { return was.key == o.Key || was.text == o.Unseen }
		isListed := slices.ContainsFunc(k.mu.unseen, isSame)
		if o.Unseen != "" && !table.HasSeen(o.Key) && !isListed {
			k.mu.unseen = append(k.mu.unseen, rateWarning{o.Key, o.Unseen})
		}
	}

	warnings, logged := k.rateWarnings(), k.mu.logged
	k.mu.logged = warnings
	k.mu.Unlock()

	for _, w := range warnings {
		if !slices.ContainsFunc(logged, func(was rateWarning) bool { return was.key == w.key }) {
			k.settings.Logger.Warn(w.text)
		}
	}
	return table
}

// rateWarning is the present warning about one key.
type rateWarning struct {
	key  rates.Key
	text string
}

// rateWarnings returns the warnings about hits that have stopped, and about fields that never had
// one. The notices tell of a join that never had one. The caller holds the lock.
func (k *Keeper) rateWarnings() (all []rateWarning) {
	for _, r := range k.mu.rates.Stopped() {
		text := r.Describe("") + "; a producer may have renamed it"
		if r.Field == "" {
			text = r.Describe(k.stepName(r.Node)) + "; compare the keys of its inputs"
		}
		all = append(all, rateWarning{r.Key, text + "; if that is intended, run weir acknowledge FILE " + r.ID()})
	}
	return append(all, k.mu.unseen...)
}

func (k *Keeper) fillRates(s *jobstatus.Status) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range k.rateWarnings() {
		s.Warnings = append(s.Warnings, w.text)
	}
}

// acknowledgeRates gives a new history to each rate whose warning was acknowledged.
func (k *Keeper) acknowledgeRates(ctx context.Context) {
	k.mu.Lock()
	stopped := k.mu.rates.Stopped()
	k.mu.Unlock()

	for _, r := range stopped {
		if k.isAcknowledged(ctx, r.ID()) {
			k.mu.Lock()
			k.mu.rates = k.mu.rates.Acknowledged(r.Key)
			k.mu.Unlock()
		}
	}
}
