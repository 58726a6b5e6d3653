// Package plans pins what instances compare in a rolling upgrade and what checkpoints store: the
// revision, the blueprint, the plans and each step's Takes. It covers every example, including the
// Nexmark queries, and tests/compat/testdata/verbs.yaml. The release cannot compile the queries with
// optimizer.prune_state, so the directory projected has its forms of them.
//
// Release 049076b wrote the files in testdata, so a difference breaks running jobs. After you add or
// edit a pipeline, let that release write its file:
//
//	git worktree add --detach ../release 049076b
//	cp -r tests/plans ../release/tests/
//	sed -i s,internal/tool/,internal/, ../release/tests/plans/*.go
//	go -C ../release test ./tests/plans -root "$PWD" -update
//
// If the release cannot compile the pipeline, write only that file with the working tree:
//
//	go test ./tests/plans -run '/^NAME$' -update
package plans
