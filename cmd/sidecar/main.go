// Command sidecar is the weir command under its first import path. Use cmd/weir, which "go install"
// gives the right name.
package main

import "github.com/weirstream/weir"

// version and commit are set by the linker: -X main.version=… -X main.commit=….
var version, commit string

func main() { weir.Main(weir.WithVersion(version, commit)) }
