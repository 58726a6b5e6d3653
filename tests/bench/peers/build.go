package main

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// built has the paths of the compiled programs.
type built struct {
	weir, franz string
	// runs is the Weir binary that is measured. It is the one in the field weir, or a build with
	// symbols if profiles are taken.
	runs string
	// jvm is a directory with a subdirectory for each module of java/.
	jvm string
}

// build compiles the programs from the project in root into dir. If profiled is set, it also builds
// a Weir with symbols, which affect only the file size.
func build(ctx context.Context, root, dir string, profiled bool) (*built, error) {
	b := &built{weir: filepath.Join(dir, "weir"), franz: filepath.Join(dir, "franz"), jvm: filepath.Join(dir, "java")}
	b.runs = b.weir
	err := errors.Join(
		compile(ctx, root, b.weir, "./cmd/weir", "-s -w"),
		compile(ctx, root, b.franz, "./tests/bench/peers/franz", "-s -w"))
	if profiled {
		b.runs += "-profiled"
		err = errors.Join(err, compile(ctx, root, b.runs, "./cmd/weir", ""))
	}
	if err != nil {
		return nil, err
	}
	pom := filepath.Join(root, "tests/bench/peers/java/pom.xml")
	return b,
		loud(exec.CommandContext(ctx, "mvn", "-q", "-B", "-Dstyle.color=never", "-f", pom, "package", "-Dbuild="+b.jvm))
}

func compile(ctx context.Context, root, file, pkg, flags string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags", flags, "-o", file, pkg)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	return loud(cmd)
}

// loud runs a command with its output on standard error.
func loud(cmd *exec.Cmd) error {
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	}
	return nil
}

// installed returns the megabytes that a program needs to run, including its libraries and any Java
// runtime.
func (b *built) installed(ctx context.Context, p program) (mb float64, err error) {
	switch p {
	case runsStreams, runsFlink:
		java, err := javaHome(ctx)
		if err != nil {
			return 0, err
		}
		libraries, err := size(filepath.Join(b.jvm, string(p), "lib"))
		runtime, javaErr := size(filepath.Join(java, "lib"))
		return libraries + runtime, errors.Join(err, javaErr)
	default:
		return size(map[program]string{runsWeir: b.weir, runsFranz: b.franz}[p])
	}
}

// javaHome returns the home directory of the java command.
func javaHome(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "java", "-XshowSettings:properties", "-version").CombinedOutput()
	for line := range strings.Lines(string(out)) {
		if name, home, ok := strings.Cut(line, "="); ok && strings.TrimSpace(name) == "java.home" {
			return strings.TrimSpace(home), nil
		}
	}
	return "", fmt.Errorf("java does not say where it is: %w", err)
}

// size returns the megabytes of a file or a directory tree. It omits the files that only a Java
// compiler needs.
func size(at string) (mb float64, err error) {
	err = filepath.WalkDir(at, func(_ string, d fs.DirEntry, err error) error {
		// ct.sym and src.zip are parts of a JDK that no running program needs.
		if err != nil || !d.Type().IsRegular() || d.Name() == "ct.sym" || d.Name() == "src.zip" {
			return err
		}
		info, err := d.Info()
		if err == nil {
			mb += float64(info.Size()) / 1e6
		}
		return err
	})
	return mb, err
}

// sources names the last commit that changed Weir itself, and notes any uncommitted changes.
func sources(ctx context.Context, root string) string {
	git := func(args ...string) string {
		cmd := exec.CommandContext(ctx, "git", append(args, "--", ".", ":!docs", ":!tests", ":!*.md", ":!Makefile")...)
		cmd.Dir = root
		out, _ := cmd.Output() // outside a git repository the name is empty
		return strings.TrimSpace(string(out))
	}
	name := git("log", "-1", "--format=%h")
	if git("status", "--porcelain") != "" {
		name += " with changes"
	}
	return name
}

// telling lists the libraries whose versions are recorded with the results.
var telling = []string{
	"kafka-streams-", "flink-runtime-", "flink-connector-kafka-", "kafka-clients-", "rocksdbjni-", "frocksdbjni-",
}

// linked returns the versions of the given modules in a Go binary.
func linked(file string, modules ...string) (all []string) {
	info, err := buildinfo.ReadFile(file)
	if err != nil {
		return nil // treated like a missing library
	}
	for _, d := range info.Deps {
		if slices.Contains(modules, d.Path) {
			all = append(all, path.Base(strings.TrimSuffix(d.Path, "/v2"))+" "+d.Version)
		}
	}
	return all
}

// versions returns Weir's commit, and the versions of the other programs and runtimes.
func (b *built) versions(ctx context.Context, root string) (all []string) {
	all = append(all, "Weir "+sources(ctx, root), runtime.Version())
	all = append(all, linked(b.franz, "github.com/twmb/franz-go")...)
	if v, err := exec.CommandContext(ctx, "java", "-version").CombinedOutput(); err == nil {
		line, _, _ := bytes.Cut(v, []byte("\n"))
		all = append(all, "Java "+strings.ReplaceAll(string(line), `"`, ""))
	}
	for _, module := range []string{"streams", "flink"} {
		for _, prefix := range telling {
			jars, _ := filepath.Glob(filepath.Join(b.jvm, module, "lib", prefix+"[0-9]*.jar")) // the pattern is well formed
			for _, jar := range jars {
				all = append(all, module+": "+strings.TrimSuffix(filepath.Base(jar), ".jar"))
			}
		}
	}
	return all
}
