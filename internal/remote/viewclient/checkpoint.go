package viewclient

import (
	"net/url"
	"strconv"
	"sync"
	"time"
)

// AsOf tells which state of a view a reply shows.
type AsOf struct {
	Checkpoint uint64
	// Age grows while the instance learns of no newer results, as during an outage.
	Age time.Duration
	// Incomplete is usually empty. Otherwise it tells why the reply may lack rows, or may not yet
	// reflect a record that the job has processed, for example because its window is still open.
	Incomplete string
}

// stamp is the part of each reply that names its checkpoint.
type stamp struct {
	Checkpoint uint64
	Epoch      string
	AgeMillis  int64 `json:"age_ms"`
	Incomplete string
	// Behind is true if another instance may have a later checkpoint.
	Behind bool
}

func (s stamp) asOf() AsOf {
	return AsOf{s.Checkpoint, time.Duration(s.AgeMillis) * time.Millisecond, s.Incomplete}
}

// latest remembers the highest checkpoint among the replies for a view. Later requests ask for at
// least that checkpoint, so that a read never goes back in time when it reaches an instance that
// lags. The numbers start again in a new epoch.
type latest struct {
	mu   sync.Mutex // guards seen
	seen stamp
}

// note remembers s if its checkpoint is higher than the remembered one, or is of another epoch.
func (l *latest) note(s stamp) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.Epoch != l.seen.Epoch || s.Checkpoint > l.seen.Checkpoint {
		l.seen = s
	}
}

// require makes query wait for the remembered checkpoint, or for wanted if that is higher. The
// remembered checkpoint goes with its epoch, so that an instance in another epoch ignores it.
// wanted comes from the caller's MinCheckpoint and has no epoch. It is 0 if the caller waits for no
// checkpoint.
func (l *latest) require(query url.Values, wanted uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case wanted > l.seen.Checkpoint:
		query.Set("min_checkpoint", strconv.FormatUint(wanted, 10))
		query.Del("epoch")
	case l.seen.Checkpoint > 0:
		query.Set("min_checkpoint", strconv.FormatUint(l.seen.Checkpoint, 10))
		query.Set("epoch", l.seen.Epoch)
	}
}
