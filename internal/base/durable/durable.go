// Package durable defines the fsync error that all packages that write files report.
package durable

import "errors"

// ErrSync means that the operating system could not make a file durable. The process must end: the
// next fsync may succeed although the content is lost.
var ErrSync = errors.New("fsync failed")
