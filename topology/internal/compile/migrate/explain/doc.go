// Package explain adds warnings and remedies to the result of a comparison, and words each change
// for the user. It changes no verdict and no action.
package explain
