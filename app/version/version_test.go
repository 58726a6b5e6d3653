package version

import (
	"runtime/debug"
	"testing"
)

const commit = "0123456789abcdef0123456789abcdef01234567"

func TestTheVersionTellsTwoCommitsApart(t *testing.T) {
	for name, c := range map[string]struct{ version, commit, wantVersion, wantCommit string }{
		"a commit":             {"", commit, Number + "+0123456", commit},
		"a pseudo-version":     {"", commit[:12], Number + "+0123456", commit[:12]},
		"uncommitted changes":  {"", commit + "-dirty", Number + "+0123456.dirty", commit},
		"no commit":            {"", "", Number, "unknown"},
		"make outside git":     {"", "unknown", Number, "unknown"},
		"a version of its own": {"shop-7", commit, "shop-7", commit},
	} {
		if version, commit := resolve(c.version, c.commit); version != c.wantVersion || commit != c.wantCommit {
			t.Errorf("%s: version %q and commit %q, want %q and %q", name, version, commit, c.wantVersion, c.wantCommit)
		}
	}
}

func TestTheCommitComesFromTheBuildInformation(t *testing.T) {
	const pseudo = "v0.0.0-20260102030405-0123456789ab"
	checkout := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}}
	}
	// The checkout of an embedding program is not Weir's.
	embedding := func(version string, replacement *debug.Module) *debug.BuildInfo {
		weir := &debug.Module{Path: modulePath, Version: version, Replace: replacement}
		return &debug.BuildInfo{Deps: []*debug.Module{weir}, Settings: checkout("true")}
	}

	for name, c := range map[string]struct {
		info *debug.BuildInfo
		want string
	}{
		"no information":            {nil, ""},
		"go build":                  {&debug.BuildInfo{Settings: checkout("false")}, commit},
		"go build with changes":     {&debug.BuildInfo{Settings: checkout("true")}, commit + "-dirty"},
		"go build outside git":      {&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, ""},
		"go install of a commit":    {&debug.BuildInfo{Main: debug.Module{Version: pseudo}}, commit[:12]},
		"go install of a tag":       {&debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}}, ""},
		"embedded at a commit":      {embedding(pseudo, nil), commit[:12]},
		"embedded at a tag":         {embedding("v1.2.3", nil), ""},
		"embedded from a directory": {embedding("v0.0.0-00010101000000-000000000000", &debug.Module{Path: "../weir"}), ""},
	} {
		if got := builtCommit(c.info); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
