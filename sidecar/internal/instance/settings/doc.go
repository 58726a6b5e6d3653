// Package settings defines the settings of an instance and the values derived from them.
//
// Package sidecar exports the types through aliases.
package settings
