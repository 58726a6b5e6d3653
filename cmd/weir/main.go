// Command weir is a stream processor that reads and writes Kafka topics, exactly once.
package main

import "github.com/weirstream/weir"

// version and commit are set by the linker: -X main.version=… -X main.commit=….
var version, commit string

func main() { weir.Main(weir.WithVersion(version, commit)) }
