// Package verify tests what weir verify finds in appended results. Each test runs a job in virtual time,
// requires that its results are called right, plants differences, and requires that each is found.
// LOG=1 prints the output of the commands.
package verify
