package released

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/document"
)

// A checkpoint stores its plan as JSON with the member plan_version, which is absent in version 0.
// Parse upgrades that JSON one version at a time, by the table in versions.go, and then decodes it
// strictly. So the type Blueprint need not read old layouts, and a plan from a newer binary is
// refused.

// Parse reads a stored plan of any version up to the current one. It returns blueprint.ErrVersion for
// anything unknown.
func Parse(text []byte) (*blueprint.Blueprint, error) {
	current, err := inCurrentVersion(text)
	if err != nil {
		return nil, fmt.Errorf("stored job graph: %w: %w", err, blueprint.ErrVersion)
	}
	b, err := blueprint.ParseCurrent(current)
	if err != nil {
		return nil, err
	}

	// StateForm marks an operator whose entries have an old layout. A conversion must exist for it.
	for _, o := range b.Operators {
		if o.StateForm != 0 && EntriesOf(&o).Migrate == nil {
			return nil, fmt.Errorf("operator %s has the unknown state form %d: %w", o.Name, o.StateForm, blueprint.ErrVersion)
		}
	}
	if stored, _ := VersionOf(text); stored < firstWithNonFinite { // inCurrentVersion has checked it
		b.NoteRejectedNonFinite()
	}
	return b, nil
}

// firstWithNonFinite is the first plan version in which a DOUBLE can be NaN or infinite.
const firstWithNonFinite = 5

// VersionOf returns the version of a stored plan.
func VersionOf(text []byte) (int, error) {
	var plan struct {
		Version int `json:"plan_version"`
	}
	err := json.Unmarshal(text, &plan)
	return plan.Version, err
}

// KeepsMillis reports whether the job of a stored plan cuts its timestamps to milliseconds. Each
// job of version 0 does. In later versions, the field InMillis of the plan tells.
func KeepsMillis(text []byte) bool {
	b, err := Parse(text)
	if err != nil {
		return false // the job is new, or its restore reports the error
	}

	stored, _ := VersionOf(text) // Parse has checked it
	return versions[stored].keepsMillis || b.InMillis
}

// inCurrentVersion returns the JSON of a stored plan in the current version.
func inCurrentVersion(text []byte) ([]byte, error) {
	stored, err := VersionOf(text)
	switch {
	case err != nil:
		return nil, err
	case stored < 0 || stored > blueprint.Version:
		return nil, fmt.Errorf("it has plan version %d, and this binary reads versions 0 to %d", stored, blueprint.Version)
	case stored == blueprint.Version:
		return text, nil
	}

	plan, err := document.Parse(text)
	if err != nil || plan == nil { // plan is nil for the JSON text null, which has nothing to convert
		return text, err
	}
	for _, v := range versions[stored:] {
		if v.document == nil {
			continue
		}
		if err := v.document(plan); err != nil {
			return nil, err
		}
	}
	plan.Set("plan_version", blueprint.Version)
	return json.Marshal(plan)
}
