package verb

// Role tells what the value of a key affects. After an edit, Weir uses it to decide whether the state
// of the operators downstream still fits. [Property.Changeable] decides about the verb's own state.
type Role string

// The roles. A key without one may affect every result.
const (
	// RoleColumns is for a Map with the expression or the formula of each field of the results.
	RoleColumns Role = "columns"
	// RoleDrops is for a list of fields that the results lack.
	RoleDrops Role = "drops"
	// RoleFormulas is for a Map of formulas such as last(price) > 1. The verb parses each formula,
	// and compiles only the expressions inside it, here price.
	RoleFormulas Role = "formulas"
	// RoleSelection is for a value that only decides which results exist.
	RoleSelection Role = "selection"
	// RoleTiming is for a value that only decides when a result is emitted or expires. It is the default
	// for order, ttl, final and final_at in an operator with state.
	RoleTiming Role = "timing"
	// RoleSwitch is for a key whose value only decides when a result is emitted or expires, but
	// whose presence may affect every result.
	RoleSwitch Role = "switch"
	// RoleNone is for a value that affects no result, such as an address. The description of the
	// operator that checkpoints store leaves it out.
	RoleNone Role = "none"
	// RoleResults is the default. It overrides the role of a section for one of its keys.
	RoleResults Role = ""
)

// Roles has the roles of keys by their paths, such as join.select. A key inherits that of its section.
type Roles map[string]Role
