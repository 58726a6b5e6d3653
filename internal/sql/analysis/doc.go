// Package analysis derives facts from checked relations: equal columns, the guards of join keys,
// the steps that become final, and the function calls that need a step of their own.
package analysis
