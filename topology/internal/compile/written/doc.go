// Package written is a pipeline as its file states it: names and texts that nothing has checked.
package written
