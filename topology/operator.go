package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Parted is an Operator with chunked output. Its results may be much larger than its input, as with
// an aggregate that keeps long strings.
type Parted = dag.Parted

// Gated is an Operator after a source that may need something before it can process a batch.
type Gated = dag.Gated

// OperatorContext is what an operator is built with.
type OperatorContext = dag.OperatorContext
