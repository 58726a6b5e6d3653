// Package settings defines the settings of an instance and the values derived from them.
//
// Package sidecar exports the types through aliases. Derived values are functions, because a method
// would become part of the public API.
package settings
