//go:build !linux

package process

// ReleaseProgramPages gives memory back where there is a way to.
func ReleaseProgramPages() {}
