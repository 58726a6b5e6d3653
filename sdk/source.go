// Package sdk holds the source of the Python and TypeScript SDKs. No registry has them, so weir init
// copies them into a new service.
package sdk

import "embed"

// The directories of Source.
const (
	Python     = "python/weir_sdk"
	TypeScript = "typescript/src"
)

// Source has the files of both SDKs, without their tests.
//
//go:embed python/weir_sdk/*.py python/weir_sdk/py.typed typescript/src/*.ts
var Source embed.FS
