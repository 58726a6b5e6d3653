package tombstones

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
)

// patience limits one read of the settings, with its retries.
const patience = 30 * time.Second

// Watcher keeps the settings of some topics that decide about their tombstones. It asks the brokers
// only once somebody needs them. Any goroutine may use it.
type Watcher struct {
	cluster *kafka.Cluster
	topics  []string
	// needed is closed by the first call of Of, and loaded once the first read has ended.
	needed, loaded chan struct{}
	need           func()
	mu             struct {
		sync.Mutex
		configs map[string]kafka.Settings
		// err is why the last read has left topics out. ended is set if Run has ended before a read.
		err, ended error
	}
}

// NewWatcher returns a Watcher, which works only during Run.
func NewWatcher(cluster *kafka.Cluster, topics []string) *Watcher {
	w := &Watcher{cluster: cluster, topics: topics, needed: make(chan struct{}), loaded: make(chan struct{})}
	w.need = sync.OnceFunc(func() { close(w.needed) })
	w.mu.configs = map[string]kafka.Settings{}
	return w
}

// Run reads the settings at the given interval until ctx ends.
func (w *Watcher) Run(ctx context.Context, interval time.Duration) {
	select {
	case <-w.needed:
		w.load(ctx)
	case <-ctx.Done():
	}
	w.mu.Lock()
	w.mu.ended = context.Cause(ctx)
	w.mu.Unlock()
	close(w.loaded)

	for sleep.For(ctx, interval) == nil {
		w.load(ctx)
	}
}

// load repeats a failed request, unless the brokers have refused it. A topic that cannot be
// described keeps the settings that it has.
func (w *Watcher) load(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for pause := (backoff.Delay{Min: 100 * time.Millisecond, Max: 5 * time.Second}); ; {
		configs, err := w.cluster.TopicSettings(ctx, w.topics, PolicyKey, RetentionKey)
		w.mu.Lock()
		maps.Copy(w.mu.configs, configs)
		w.mu.err = err
		w.mu.Unlock()
		if err == nil || !kafka.MayPass(err) || pause.Sleep(ctx) != nil {
			return
		}
	}
}

// Of returns the settings of a topic, or nil if they cannot be read. It waits for the first read, and
// fails only if Run has ended before that.
func (w *Watcher) Of(topic string) (kafka.Settings, error) {
	w.need()
	<-w.loaded
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.configs[topic], w.mu.ended
}

// WhyUnknown returns a clause that tells why the settings of a topic are unknown.
func (w *Watcher) WhyUnknown() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return kafka.WhyNoSettings(w.mu.err)
}
