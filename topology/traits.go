package topology

import (
	"errors"

	"github.com/weirstream/weir/topology/verb"
)

// Traits returns what the verb has declared about the operator.
func (o *OperatorNode) Traits() verb.Traits { return o.compiled.Traits }

// checkTraits returns an error if the traits contradict the rest of c.
func checkTraits(c *verb.Compiled) error {
	switch t := c.Traits; {
	case t.PassesRecords && !c.PassesValues:
		return errors.New("the trait PassesRecords needs PassesValues")
	case t.Results == verb.OneAtMost && c.TwoInputs != nil:
		return errors.New("the trait OneAtMost needs one input")
	case t.Results == verb.Elements && (c.State != nil || c.Tables != verb.NoTables):
		return errors.New("the trait Elements needs NoTables and no State")
	}
	return nil
}
