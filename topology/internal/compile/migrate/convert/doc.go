// Package convert carries out the actions that concern stored entries. [All] is the entry point.
package convert
