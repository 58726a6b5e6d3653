// Package setup carries out the actions that concern the start of the new plan: its watermarks,
// cutoffs, key forms and shortcuts.
package setup
