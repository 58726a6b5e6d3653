// Package osprocess manages the operating system process of an instance: its memory limit and garbage
// collector, its limit on open files, its disk space, the shutdown request, and the detection of
// calls that hang.
package osprocess
