package topology

import (
	"fmt"

	"github.com/weirstream/weir/topology/verb"
)

// textKeysVersion is the first plan version whose hashes have the text of a secretFile as their key.
// In earlier versions, the key is the bytes of the file, with any byte order mark.
const textKeysVersion = 6

// CheckKeyFiles returns an error if g would hash with another key than the stored plan did, although
// the file of that key is the same. It has a warning if this process cannot read such a file.
func CheckKeyFiles(g *Graph, stored []byte) (warnings []Change, refusal error) {
	if version, err := PlanVersionOf(stored); err != nil || version >= textKeysVersion {
		return nil, nil //nolint:nilerr // the restore reports a plan that cannot be read
	}

	const remedy = "to keep the job's hashes, give this binary, and only this one, a copy of the file under the same " +
		`path that has one more mark in front: printf '\357\273\277' | cat - FILE >COPY`
	for _, secret := range g.inner().Secrets {
		switch marked, known := secret.IsMarked(); {
		case marked:
			return nil, fmt.Errorf("the key file %s begins with a byte order mark, which the stored hashes have as a "+
				"part of their key, and new hashes would not; %s", secret.Name, remedy)
		case !known && warnings == nil:
			warnings = []Change{{Operator: g.Job, Fate: verb.Kept, Warning: true, Reason: "this command cannot read a " +
				"file that secretFile names; if it begins with a byte order mark, the job refuses to start; " + remedy}}
		}
	}
	return warnings, nil
}
