package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/internal/formats/schema"
)

// MaxReferences limits the direct and indirect references of a schema.
const MaxReferences = 1000

// Source returns s with all its references, which it fetches. A registry does not delete a schema
// that another refers to. If a reference is missing, the registry's data is therefore incomplete,
// and the error is [Unavailable]. Any other error means that the schema itself is unusable.
func (c *Client) Source(ctx context.Context, s Schema) (schema.Source, error) {
	return Resolve(s, func(r Reference) (Schema, error) {
		entry, err := c.Referenced(ctx, r)
		return entry.Schema, err
	})
}

// Referenced returns the version that r refers to, even if it is soft-deleted.
func (c *Client) Referenced(ctx context.Context, r Reference) (Entry, error) {
	entry, err := c.Version(sr.WithParams(ctx, sr.ShowDeleted), r.Subject, r.Version)
	if errors.Is(err, ErrNotFound) {
		err = c.Unavailablef("it lacks version %d of subject %s, to which another schema refers", r.Version, r.Subject)
	}
	return entry, err
}

// Resolve returns s with its direct and indirect references, which it gets from fetch. Of several
// references with one name the first counts, as in Confluent's serializers.
func Resolve(s Schema, fetch func(Reference) (Schema, error)) (schema.Source, error) {
	r := resolver{fetch: fetch, seen: map[string]bool{}}
	if err := r.visit(s); err != nil {
		return schema.Source{}, err
	}
	return schema.Source{Text: s.Text, References: r.sources}, nil
}

// resolver walks the references of a schema depth first.
type resolver struct {
	fetch func(Reference) (Schema, error)
	// seen holds the names of the references that were fetched.
	seen map[string]bool
	// path holds the references that lead to the current schema.
	path []Reference
	// bytes is the total size of the texts so far.
	bytes int
	// sources is the result. Each schema comes after those that it refers to.
	sources []schema.Source
}

func (r *resolver) visit(s Schema) error {
	r.bytes += len(s.Text)
	if r.bytes > schema.MaxSchemaBytes {
		return fmt.Errorf("the schema and its references have more than %d bytes", schema.MaxSchemaBytes)
	}
	for _, ref := range s.References {
		if err := r.follow(ref); err != nil {
			return err
		}
	}
	return nil
}

// follow fetches ref and its own references, and adds them to r.sources. It skips a name that it has
// seen. It checks for a cycle first, because the name that closes a cycle may have been seen too.
func (r *resolver) follow(ref Reference) error {
	switch {
	case slices.ContainsFunc(r.path, func(p Reference) bool {
		return p.Subject == ref.Subject && p.Version == ref.Version
	}):
		return fmt.Errorf("the references form a cycle through %s", ref.Name)
	case r.seen[ref.Name]:
		return nil
	case len(r.seen) == MaxReferences:
		return fmt.Errorf("the schema has more than %d references", MaxReferences)
	}
	r.seen[ref.Name] = true
	s, err := r.fetch(ref)
	if err != nil {
		return err
	}
	r.path = append(r.path, ref)
	if err := r.visit(s); err != nil {
		return err
	}
	r.path = r.path[:len(r.path)-1]
	r.sources = append(r.sources, schema.Source{Name: ref.Name, Text: s.Text})
	return nil
}
