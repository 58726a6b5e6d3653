// Package action has the types in which a comparison tells a restore what to do for a step. An
// action is data: packages convert, inflight and setup carry it out.
package action
