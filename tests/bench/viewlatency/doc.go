// Package viewlatency measures how soon a write reaches the readers and the followers of a view.
// A follower is a client that subscribes to the changes of the view.
// Run it with make bench B=view-latency.
package viewlatency
