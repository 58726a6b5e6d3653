package join

import (
	"github.com/weirstream/weir/topology/verb"
)

// streamAndFile compiles a lookup in the table of a file. That table sends no changes, and the join
// stores none of its rows.
func (c *compiler) streamAndFile(two *verb.TwoInputs) {
	left, right := &c.join.sides[verb.Left], &c.join.sides[verb.Right]
	if left.Shape.Table && !c.args.Get("at").Given() {
		c.Errorf(c.args.Get("with"), "%s is a file, whose changes would not update the rows of the table %s; "+
			"set at: latest to look each new row up once, or put the file into a topic", right.Name, left.Name)
	}
	if at := c.args.Get("at"); at.Text == asOf {
		c.Errorf(at, "%s is a file, which has no history; expected latest", right.Name)
	}
	if right.Key != nil {
		c.Errorf(c.args.Get("key"), "%s is a file; remove join.key, and name the column in the key of the source", right.Name)
	}
	c.streamAndTable(two)
	c.join.File = true
}
