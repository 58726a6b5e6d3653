// Package diff answers questions about a stored plan and a new one, and decides nothing.
// Throughout, before and now are the plans, and was and is are their steps.
package diff
