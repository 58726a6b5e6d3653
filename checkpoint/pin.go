package checkpoint

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// A pin is a file that keeps a checkpoint from being collected while somebody reads it:
//
//	<job>/pins/<directory of the manifest>/<until>-<token>
//
// A pin is a lease that expires at the time in its name, in Unix seconds. Its owner renews it
// before then, so a killed reader does not block collection for long.
const (
	pinFolder = "pins"
	pinFor    = 15 * time.Minute
	// pinRenew is the age at which a pin is renewed. It allows for minutes of clock skew.
	pinRenew = 3 * time.Minute
	// pinLook is the interval at which Keep checks whether to renew a pin.
	pinLook = time.Minute
)

// ErrPinLost means that a pin could not be renewed in time: what it kept may be collected.
var ErrPinLost = errors.New("the checkpoint that is read could not be kept from being collected")

// Pin keeps a checkpoint, see Catalog.Pin. One goroutine at a time uses it.
type Pin struct {
	store Store
	// folder is the directory of the pin's files. token identifies the pin and the files that its
	// owner writes.
	folder, token string
	// file is the name of the pin's current file, and until is when that expires.
	file  string
	until time.Time
}

// Pin protects a checkpoint from collection until Release, or for some minutes after the last
// Renew. A collection that is already running may still remove it. A reader that finds a file
// missing must then start again with a newer checkpoint.
func (c *Catalog) Pin(ctx context.Context, ref Ref, now time.Time) (*Pin, error) {
	p := &Pin{
		store: c.store, folder: path.Join(c.job, pinFolder, path.Base(path.Dir(ref.Location))),
		token: strings.ToLower(rand.Text()),
	}
	return p, p.extend(ctx, now)
}

// Renew extends the pin if a renewal is due. Call it periodically while the pin is needed.
func (p *Pin) Renew(ctx context.Context, now time.Time) error {
	switch left := p.until.Sub(now); {
	case left <= 0:
		return ErrPinLost
	case left > pinFor-pinRenew:
		return nil
	}
	old := p.file
	if err := p.extend(ctx, now); err != nil {
		return err
	}
	return p.store.Remove(ctx, old)
}

// Keep renews the pin in the background until stop is called. The owner must call stop before it
// uses the pin again. The returned context ends with ErrPinLost if the pin expires.
func (p *Pin) Keep(ctx context.Context) (kept context.Context, stop func()) {
	kept, cancel := context.WithCancelCause(ctx)
	var keeping sync.WaitGroup
	keeping.Go(func() {
		for sleep.For(kept, pinLook) == nil {
			if err := p.Renew(kept, time.Now()); errors.Is(err, ErrPinLost) { // other errors are retried until the pin expires
				cancel(err)
			}
		}
	})
	return kept, func() {
		cancel(nil)
		keeping.Wait()
	}
}

func (p *Pin) extend(ctx context.Context, now time.Time) error {
	until := now.Add(pinFor)
	file := fmt.Sprintf("%s/%d-%s", p.folder, until.Unix(), p.token)
	if _, err := p.store.Create(ctx, file, []byte("This checkpoint is being read.\n")); err != nil {
		return fmt.Errorf("keeping a checkpoint from being collected: %w", err)
	}
	p.file, p.until = file, until
	return nil
}

// Release removes the pin.
func (p *Pin) Release(ctx context.Context) error { return p.store.Remove(ctx, p.file) }

// pinForm matches the name of a pin's file. Its groups are the expiry in Unix seconds and the
// token.
var pinForm = regexp.MustCompile(`^([0-9]{1,12})-([a-z0-9]+)$`)

// pins are those of a job.
type pins struct {
	// manifests holds the locations of the pinned manifests, and tokens the tokens of the live
	// pins. over lists the files of expired pins.
	manifests, tokens map[string]bool
	over              []string
}

// pinsAmong finds the pins among the names below the directory of the job.
func (c *Catalog) pinsAmong(names []string, now time.Time) pins {
	found := pins{manifests: map[string]bool{}, tokens: map[string]bool{}}
	for _, name := range names {
		rest, ok := strings.CutPrefix(name, c.job+"/"+pinFolder+"/")
		folder, file, _ := strings.Cut(rest, "/")
		parts := pinForm.FindStringSubmatch(file)
		if !ok || parts == nil {
			continue
		}
		until, err := strconv.ParseInt(parts[1], 10, 64)
		if err != nil || !now.Before(time.Unix(until, 0)) {
			found.over = append(found.over, name)
			continue
		}
		found.manifests[path.Join(c.job, folder, manifestFile)], found.tokens[parts[2]] = true, true
	}
	return found
}
