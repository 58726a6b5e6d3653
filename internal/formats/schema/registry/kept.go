package registry

import (
	"context"
	"sync"

	"github.com/weirstream/weir/internal/formats/schema"
)

// maxKeptBytes limits the schemas that a Keeper holds. A schema that does not fit is not cached,
// and is fetched again for each call.
const maxKeptBytes = 4 * schema.MaxSchemaBytes

// Keeper caches schema versions by subject and number while a job starts. If the registry becomes
// unavailable during the start, the next try need not fetch those versions again. A running job
// does not use it, because a version can be deleted and its number used again. Any goroutine may
// use it.
type Keeper struct {
	client *Client

	// mu guards the fields below.
	mu      sync.Mutex
	entries map[keptVersion]Entry
	bytes   int
}

// keptVersion is the key of a cached version. referenced is true if the version was fetched as a
// reference of another schema. That request also finds soft-deleted versions, so its result must not
// answer a plain request.
type keptVersion struct {
	subject    string
	version    int
	referenced bool
}

// NewKeeper returns an empty Keeper of the schemas that c fetches.
func NewKeeper(c *Client) *Keeper { return &Keeper{client: c, entries: map[keptVersion]Entry{}} }

// Version is like [Client.Version], but uses the cache. A request for Latest always goes to the
// registry, because the latest version can change.
func (k *Keeper) Version(ctx context.Context, subject string, version int) (Entry, error) {
	if version == Latest {
		return k.client.Version(ctx, subject, version)
	}
	return k.get(keptVersion{subject, version, false}, func() (Entry, error) {
		return k.client.Version(ctx, subject, version)
	})
}

// Source fetches the references of s, as [Client.Source] does, and reuses those that it has kept.
func (k *Keeper) Source(ctx context.Context, s Schema) (schema.Source, error) {
	return Resolve(s, func(r Reference) (Schema, error) {
		entry, err := k.get(keptVersion{r.Subject, r.Version, true},
			func() (Entry, error) { return k.client.Referenced(ctx, r) })
		return entry.Schema, err
	})
}

// get returns the cached entry of v, or calls fetch and caches a success if there is room. It does
// not hold the lock during fetch, so two goroutines may fetch the same version.
func (k *Keeper) get(v keptVersion, fetch func() (Entry, error)) (Entry, error) {
	k.mu.Lock()
	entry, ok := k.entries[v]
	k.mu.Unlock()
	if ok {
		return entry, nil
	}
	entry, err := fetch()
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil && k.bytes+len(entry.Text) <= maxKeptBytes {
		k.entries[v], k.bytes = entry, k.bytes+len(entry.Text)
	}
	return entry, err
}
