//go:build race || failpoints

package reuse

const spoil = true
