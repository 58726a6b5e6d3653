package worker

import "time"

// noteRewinds tells the plan whether offsets may have gone back, so that the stored position of a key
// does not make the newer records of that key seem older. That happens only with --seek, or with
// --accept-loss for a recreated or truncated topic.
func (dep *Deployment) noteRewinds() {
	rewinds := &dep.plan.Rewinds
	for _, s := range dep.seeks() {
		if !s.Moves() {
			continue
		}
		rewinds.Moves++
		if s.Applied.After(rewinds.Last) {
			rewinds.Last = s.Applied
		}
	}
	if len(dep.env.Settings.AcceptLoss) > 0 {
		rewinds.Last = time.Now()
	}
}
