package offline

import "context"

// Stop takes the last checkpoint of a graceful stop. Only Restart may follow.
func (j *Job) Stop(ctx context.Context) error {
	j.attempt.stopping = true
	return j.Checkpoint(ctx)
}
