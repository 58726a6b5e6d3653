package tablefiles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// pollInterval is the time between two looks at the size and the modification time of a file.
const pollInterval = 250 * time.Millisecond

// Problems lists the files that the job refuses. The zero value is ready for any goroutine.
type Problems struct {
	mu       sync.Mutex
	bySource map[string]string
}

// set notes why the file of a source is refused, and reports whether that cause is new.
func (p *Problems) set(source, cause string) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bySource == nil {
		p.bySource = map[string]string{}
	}
	last, known := p.bySource[source]
	p.bySource[source] = cause
	return !known || last != cause
}

func (p *Problems) remove(source string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.bySource, source)
}

// List returns the warnings for the status.
func (p *Problems) List() (list []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for source, cause := range p.bySource {
		list = append(list, fmt.Sprintf("source %s keeps its earlier table: %s", source, cause))
	}
	slices.Sort(list)
	return list
}

// Watch calls changed, at most once, when a file has a valid new content that may replace its
// table. That file is no longer watched afterward. Watch returns when ctx ends, or when all files
// have such a new content.
func (s *Set) Watch(ctx context.Context, problems *Problems, changed func(source string)) {
	var once sync.Once
	var watchers sync.WaitGroup
	for _, v := range s.versions {
		watchers.Go(func() {
			defer problems.remove(v.Source)
			if s.awaitReplacement(ctx, v, problems) {
				once.Do(func() { changed(v.Source) })
			}
		})
	}
	watchers.Wait()
}

// awaitReplacement polls the file of v until it has a valid new content, and reports false if ctx
// ends first. Meanwhile it keeps the reason for a refusal in problems. A refused content is read
// only once, but a file that cannot be opened or is still being written is tried at every poll.
func (s *Set) awaitReplacement(ctx context.Context, v *version, problems *Problems) bool {
	// judged describes the file as it was last read, or is nil if it must be read again.
	var judged os.FileInfo
	for sleep.For(ctx, pollInterval) == nil {
		info, _ := os.Stat(v.file.Path) // read reports the error
		if unchanged(judged, info) {
			continue
		}
		next, _, err := read(ctx, v.file, true)
		if err == nil && !v.same(next) {
			if err = v.refuse(next, s.opts.Clustered); err == nil {
				return true
			}
		}
		judged = info
		if errors.As(err, new(*fs.PathError)) || errors.Is(err, errChanging) {
			judged = nil
		}
		// Each refused content is logged once. A file that is tried at every poll (judged is nil)
		// is logged only when the cause changes, so that it does not flood the log.
		if err == nil || ctx.Err() != nil {
			problems.remove(v.Source)
		} else if changed := problems.set(v.Source, withoutContent(err)); changed || judged != nil {
			s.opts.Logger.Warn("cannot use the file of a source; the earlier table stays", "source", v.Source, "error", err)
		}
	}
	return false
}
