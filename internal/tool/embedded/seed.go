package embedded

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// Seed adds a version to a subject, with the ID and the version number of e. The registry must have
// the references of e already. Seed does not check compatibility.
func (r *Registry) Seed(subject string, e registry.Entry) (err error) {
	// r.schemas is franz-go's fake registry (srfake), which reports a conflict by panicking.
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the embedded schema registry refuses version %d of subject %s: %v", e.Version, subject, cause)
		}
	}()
	s := sr.Schema{Schema: e.Text}
	if err := s.Type.UnmarshalText([]byte(e.TypeOrAvro())); err != nil {
		return fmt.Errorf("version %d of subject %s: %w", e.Version, subject, err)
	}
	for _, ref := range e.References {
		s.References = append(s.References, sr.SchemaReference(ref))
	}
	r.schemas.SeedSchema(subject, e.Version, int(e.ID), s)
	return nil
}

// AcceptAll sets the default compatibility level to NONE.
func (r *Registry) AcceptAll() {
	_ = r.schemas.SetCompat("", sr.CompatNone) // only an unknown level fails
}
