package sql

import (
	"testing"

	"github.com/weirstream/weir/app/offline"
)

func TestStoredLookupsContinue(t *testing.T) {
	options := func(tag string) offline.Options {
		o := withTags(t, sumByTag("latest", "several"), [][]string{{tag, tag}, {tag}})
		o.Groups = 2
		return o
	}
	job, err := offline.Start(options("old"))
	must(t, err)
	must(t, send(t, job, "in", `{"id":1}`, `{"id":1,"c":0}`))
	must(t, send(t, job, "in", `{"id":2}`, `{"id":2,"c":0}`))

	must(t, job.Restore(storedCheckpoint(t, "testdata/lookup-1.json", job), options("new")))
	must(t, send(t, job, "in", `{"id":1}`, `{"id":1,"c":1}`))
	wantTiers(t, job, "new,x:1 old,x:4")
}
