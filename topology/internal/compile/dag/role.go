package dag

// One operator runs as several steps. The steps total.key, total.order and total.rows all have the
// owner total, and the roles key, order and rows. Code should test the owner and the role, and not
// parse the name of a step.

// Owner is the source, operator or sink of the pipeline file that a step belongs to.
type Owner struct {
	// Kind is needed because a sink may have the name of a source or an operator.
	Kind OwnerKind
	Name string
}

// OwnerKind is the section of the pipeline file that lists an Owner.
type OwnerKind string

// The kinds of owner.
const (
	SourceOwner   OwnerKind = "source"
	OperatorOwner OwnerKind = "operator"
	SinkOwner     OwnerKind = "sink"
)

// Role is the task that a step has for its Owner. Later releases may add roles.
type Role string

// The roles, roughly in the order in which a record meets them.
const (
	RoleDecode     Role = "decode"     // decodes the keys and values of a source
	RoleTime       Role = "time"       // assigns event times
	RoleValidate   Role = "validate"   // validates the JSON that sinks copy from a source
	RoleInput      Role = "input"      // prepares one input of an operator, such as by noting its name for sorting
	RoleKey        Role = "key"        // computes a new key
	RoleSide       Role = "side"       // keys and marks one of the two inputs of a verb
	RoleCombine    Role = "combine"    // pre-aggregates before the exchange
	RoleOrder      Role = "order"      // sorts by event time
	RoleVerb       Role = "verb"       // runs the operator's verb
	RoleMain       Role = "main"       // selects the results that go to no branch, or splits them; see excused.go
	RoleBranch     Role = "branch"     // selects the results of one branch
	RoleMerge      Role = "merge"      // merges the results of a foreign-key join
	RoleNumber     Role = "number"     // numbers the results of each record
	RoleSequence   Role = "sequence"   // keeps the results of each key in order
	RoleBatch      Role = "batch"      // passes merged rows on; stored revisions cover it, see lower/batch.go
	RolePositions  Role = "positions"  // drops the records that later ones of their key have overtaken
	RoleRows       Role = "rows"       // stores the rows of a table
	RoleNet        Role = "net"        // holds the last change of each key for a sink
	RoleChanges    Role = "changes"    // turns the changes of a table into rows and tombstones
	RoleTopic      Role = "topic"      // chooses the topic of each record, or selects those of one
	RoleAttributes Role = "attributes" // sets headers, timestamp and partition for a sink, or omits fields or keys
	RoleEncode     Role = "encode"     // encodes the keys and values for a sink
	RoleReject     Role = "reject"     // encodes a rejected row for its dead letter
)

// Owner returns the Owner of the steps of o. A branch belongs to the operator that declares it.
func (o *OperatorNode) Owner() Owner {
	if o.Branch {
		return Owner{OperatorOwner, o.From[0]}
	}
	return Owner{OperatorOwner, o.Name}
}
