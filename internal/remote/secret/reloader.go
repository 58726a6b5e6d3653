package secret

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
)

// reloader does the work of a File. It has no type parameter, because Go compiles the methods of a
// generic type again in every package that can reach the type, and most packages can reach a File.
type reloader struct {
	source Source
	parse  func(contents [][]byte) (any, error)
	mu     struct {
		sync.Mutex
		// reading numbers the reads as they begin, and applied is the last one that took effect.
		reading, applied uint64
		// contents were parsed last, and invalid is the error of that.
		contents [][]byte
		invalid  error
		// value is the last good value if loaded is true.
		value  any
		loaded bool
		// failure is the reason why the files cannot be used at present.
		failure error
	}
}

// get implements File.Get. The value is nil if there is an error.
func (r *reloader) get() (any, error) {
	value, loaded, err := r.refresh()
	if loaded {
		return value, nil
	}
	return nil, err
}

func (r *reloader) check() error {
	_, _, err := r.refresh()
	return err
}

func (r *reloader) printPaths(s fmt.State) {
	var names []string
	for _, path := range r.source.Paths {
		names = append(names, Name(path))
	}
	fmt.Fprint(s, names)
}

// refresh reads the files, parses them if they have changed, and logs a change. It returns the last
// good value, whether there is one, and the reason why the files cannot be used at present. The
// files are read without the lock, so a slow read holds up no other caller.
func (r *reloader) refresh() (value any, loaded bool, err error) {
	r.mu.Lock()
	r.mu.reading++
	turn := r.mu.reading
	r.mu.Unlock()

	contents, err := readAll(r.source.Paths)
	// Compare the passwords of Java keystores too. If only a password changes, the unchanged files
	// must be parsed again, because they may open now.
	contents = append(contents, r.source.Stores.current()...)

	r.mu.Lock()
	changed := turn > r.mu.applied && r.apply(contents, err) // a slow read must not undo a later one
	r.mu.applied = max(r.mu.applied, turn)
	value, loaded, err = r.mu.value, r.mu.loaded, r.mu.failure
	r.mu.Unlock()

	switch logger := r.source.Logger; {
	case !changed || logger == nil:
	case err != nil:
		logger.Warn("cannot reload a changed file; its previous content stays in use", "error", err)
	default:
		logger.Info("reloaded a changed file", "setting", r.source.Setting)
	}
	return value, loaded, err
}

// apply takes in the result of a read, and parses the contents unless they equal the previous ones.
// It reports whether there is a change to log, which requires that an earlier value was good. The
// lock is held.
func (r *reloader) apply(contents [][]byte, err error) (changed bool) {
	wasLoaded, hadFailed := r.mu.loaded, r.mu.failure != nil
	if err != nil {
		// Only the first of several failed reads in a row is a change. Forgetting the contents
		// makes the next successful read a change too.
		changed, r.mu.contents = r.mu.contents != nil || !hadFailed, nil
	} else {
		if changed = !slices.EqualFunc(contents, r.mu.contents, bytes.Equal); changed {
			// contents ends with the passwords of the stores, which parse does not get.
			var value any
			if value, r.mu.invalid = r.parse(contents[:len(r.source.Paths)]); r.mu.invalid == nil {
				r.mu.value, r.mu.loaded = value, true
			}
			r.mu.contents = contents
		}
		err = r.mu.invalid
	}
	r.mu.failure = nil
	if err != nil {
		r.mu.failure = fmt.Errorf("%s: %w", r.source.Setting, err)
	}
	return changed && wasLoaded
}

func readAll(paths []string) ([][]byte, error) {
	contents := make([][]byte, len(paths))
	for i, path := range paths {
		var err error
		if contents[i], err = Read(path); err != nil {
			return nil, err
		}
	}
	return contents, nil
}
