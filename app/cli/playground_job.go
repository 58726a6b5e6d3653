package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/sidecar"
)

// liveJob is the job of the playground. It runs in this process, on the embedded broker.
type liveJob struct {
	// address is the host and port of the job's web page and HTTP API.
	address string
	// dir holds the state, the checkpoints, the log, and file: the copy of the pipeline file.
	dir, file string
	log       *os.File
	cancel    context.CancelFunc
	// ended is closed when the job has ended. err is then nil after weir stop, or a *dev.JobError.
	ended chan struct{}
	err   error
}

// startLiveJob creates the topics, writes the inputs and starts the job. It returns once the job
// listens on the given port of the loopback address. If port is 0, a free port is chosen.
func startLiveJob(
	ctx context.Context, b *embedded.Broker, local *config.Local, o dev.Options, port uint16,
) (*liveJob, error) {
	if err := o.Fill(ctx, b, local.Config.LedgerTopic()); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "weir-playground-")
	if err != nil {
		return nil, fmt.Errorf("creating a directory for the instance: %w", err)
	}
	j := &liveJob{dir: dir, file: filepath.Join(dir, "pipeline.yaml")}
	if j.log, err = os.Create(filepath.Join(dir, "weir.log")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	// The job gets a copy of the configuration that names only the embedded broker and dir.
	c := *local.Config
	c.Kafka.Brokers, c.Kafka.TransactionTimeout = b.Brokers(), 5*time.Minute
	c.Checkpoint.Store, c.Checkpoint.Interval = "file://"+dir+"/checkpoints", time.Second
	c.State.Dir, c.HTTP.Listen = dir+"/state", fmt.Sprintf("127.0.0.1:%d", port)
	c.Warnings = local.Warnings(nil)
	if err = os.WriteFile(j.file, local.File, 0o600); err == nil {
		err = j.start(ctx, &c, o)
	}
	if err != nil {
		return nil, errors.Join(err, j.close())
	}
	return j, nil
}

// start runs the job in the background. It returns once the HTTP server listens, or the job has
// ended. A job that reports a hang counts as ended, because supervise may never return then.
func (j *liveJob) start(ctx context.Context, c *config.Config, o dev.Options) error {
	settings, err := trialSettings(ctx, c, o, newLogger(config.Log{Level: "info"}, j.log))
	if err != nil {
		return err
	}
	ctx, j.cancel = context.WithCancel(ctx)
	j.ended = make(chan struct{})
	job, address, result := sidecar.New(settings), make(chan string, 1), make(chan error, 1)
	go func() {
		result <- supervise(ctx, c, job, &stopper{logger: settings.Logger}, func(a string) { address <- a })
	}()
	go func() {
		defer close(j.ended)
		var err error
		select {
		case err = <-result:
		case err = <-job.Hangs():
		}
		if !errors.Is(err, errStopped) {
			j.err = o.Failure(err)
		}
	}()
	select {
	case j.address = <-address:
		return nil
	case <-j.ended:
		return j.err
	}
}

// closeWait limits the wait for a canceled job, in which a function of the user may hang.
const closeWait = 10 * time.Second

// close cancels the job and deletes its files. It takes no last checkpoint, which would be deleted
// with them.
func (j *liveJob) close() error {
	if j.cancel != nil {
		j.cancel()
		select {
		case <-j.ended:
		case <-time.After(closeWait):
		}
	}
	return errors.Join(j.log.Close(), os.RemoveAll(j.dir))
}

// showEvery is the time between two searches for new results.
const showEvery = 200 * time.Millisecond

// follow calls feed once a second, and writes the records that it returns to the broker. It calls
// show regularly, and once more after the job has ended. It returns j.err, the first error of a
// write or of show, or the error of ctx once ctx has ended.
func (j *liveJob) follow(
	ctx context.Context, b *embedded.Broker, feed func(now time.Time) dev.Batch, show func(context.Context) error,
) error {
	producer, err := b.NewProducer(embedded.MaxBatch)
	if err != nil {
		return err
	}
	defer producer.Close()
	feeds, shows := time.Tick(time.Second), time.Tick(showEvery)
	err = produceBatch(ctx, producer, feed(time.Now()))
	for err == nil {
		select {
		case <-j.ended:
			return errors.Join(j.err, show(ctx))
		case <-ctx.Done():
			err = ctx.Err()
		case now := <-feeds:
			err = produceBatch(ctx, producer, feed(now))
		case <-shows:
			err = show(ctx)
		}
	}
	return err
}

func produceBatch(ctx context.Context, p *embedded.Producer, b dev.Batch) error {
	for topic, records := range b {
		if err := p.Produce(ctx, topic, records); err != nil {
			return err
		}
	}
	return nil
}
