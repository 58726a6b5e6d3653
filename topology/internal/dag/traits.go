package dag

import (
	"github.com/weirstream/weir/topology/verb"
)

// Traits returns what the verb has declared about the operator.
func (o *OperatorNode) Traits() verb.Traits { return o.Compiled.Traits }
