package physical

import "github.com/weirstream/weir/topology/internal/compile/dag"

// A lookup can store a copy of its whole table under each of a few fixed keys, called lanes, and so
// in several subtasks. After rescaling, other lanes may hold those copies, and each needs the
// changes of the table that were in flight. Destination.Convert uses this function to find such a
// lookup, and then copies the changes.
//
// ../doc.go defines "lookup", "lane" and "sorted copy".

// tableCopies returns the description of those copies. It returns nil unless d is the keyed step of
// a lookup with lanes, or its sorted copy. The index of the target is negative for obsolete errors;
// see errorsDestination.
func (d *Destination) tableCopies() *dag.TableCopies {
	p, t := d.plan, d.Target
	if p == nil || t.Kind != ToStep || t.Index < 0 || p.Steps[t.Index].Role != dag.RoleVerb {
		return nil
	}
	for _, s := range p.shortcuts {
		if s.TableCopies != nil && s.Operator == p.Steps[t.Index].Owner.Name {
			return s.TableCopies
		}
	}
	return nil
}
