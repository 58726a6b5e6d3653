package worker

import "time"

// noteRewinds tells the plan whether offsets may have gone back, so that the stored position of a key
// does not make the newer records of that key seem older. That happens only with --seek, or with
// --accept-loss for a recreated or truncated topic.
func (dep *Deployment) noteRewinds() {
	rewinds := &dep.plan.Rewinds
	// During a rolling restart, this instance may accept a loss before the coordinator knows of it.
	for _, s := range dep.seeks().WithLosses(dep.env.Settings, time.Now()) {
		if !s.Moves() && !s.Loss {
			continue
		}
		rewinds.Moves++
		if s.Applied.After(rewinds.Last) {
			rewinds.Last = s.Applied
		}
	}
}
