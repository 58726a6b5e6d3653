package sidecar

import (
	"context"

	"github.com/weirstream/weir/sidecar/internal/state/retire"
)

type (
	// Retirement lists what a stopped job has created, and can remove it.
	Retirement = retire.Plan
	// RetireOptions select what a Retirement removes.
	RetireOptions = retire.Options
)

// PlanRetirement lists what a stopped job has created, so that the caller can remove it. It changes
// nothing itself, and fails for a running job. The caller closes the result.
func PlanRetirement(ctx context.Context, s Settings, o RetireOptions) (*Retirement, error) {
	return retire.Survey(ctx, &s, o)
}
