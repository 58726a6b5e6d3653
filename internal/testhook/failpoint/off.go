//go:build !failpoints

package failpoint

// Pass does nothing without the build tag failpoints.
func Pass(Point) {}
