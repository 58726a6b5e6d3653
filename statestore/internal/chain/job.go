package chain

import "context"

// job is work in a goroutine of its own, which a checkpoint normally does not wait for: the next
// base, a merge, a flush, or the compaction of a reclaim. Its result is the files that it has
// uploaded.
type job struct {
	stop context.CancelFunc
	done chan struct{}
	// result and err are set when done is closed.
	result chain
	err    error
}

func (j *job) start(run func(context.Context) (chain, error)) {
	ctx, stop := context.WithCancel(context.Background())
	j.stop, j.done = stop, make(chan struct{})
	go func() {
		defer close(j.done)
		j.result, j.err = run(ctx)
	}()
}

// ended reports whether the job has succeeded or failed. With wait it blocks until then.
func (j *job) ended(ctx context.Context, wait bool) (bool, error) {
	if !wait {
		select {
		case <-j.done:
			return true, nil
		default:
			return false, nil
		}
	}
	select {
	case <-j.done:
		return true, nil
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}

// cancel stops the job and waits for it. The files that it has uploaded stay.
func (j *job) cancel() {
	j.stop()
	<-j.done
}
