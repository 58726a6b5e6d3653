// Package dockerfile reads deploy/compose/Dockerfile for the tests that run without Docker. It
// accepts one instruction per line, and refuses instructions that those tests would ignore.
package dockerfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Stage is the part of a Dockerfile from one FROM to the next.
type Stage struct {
	User                     string
	Entrypoint, Env, Exposed []string
	Labels                   map[string]string
	Copies                   []Copy
	// Programs has the Go package of each file that the stage builds with go build.
	Programs map[string]string
}

// Copy is a COPY instruction. From names a stage, or is empty for the build context.
type Copy struct {
	From, Owner     string
	Sources, Target string
}

var (
	// from captures the name of a stage.
	from = regexp.MustCompile(`^FROM \S+ AS (\S+)$`)
	// copying captures the stage, the owner, the sources and the target of a COPY.
	copying = regexp.MustCompile(`^(?:--from=(\S+) )?(?:--chown=(\S+) )?([^-].*) (\S+)$`)
	// goBuild captures the output file and the package.
	goBuild = regexp.MustCompile(`^go build .*-o (\S+) (\S+)$`)
)

// Parse returns the stages by name.
func Parse(text string) (map[string]*Stage, error) {
	stages := map[string]*Stage{}
	var current *Stage
	for i, line := range strings.Split(text, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		if name := from.FindStringSubmatch(line); name != nil {
			current = &Stage{Labels: map[string]string{}, Programs: map[string]string{}}
			stages[name[1]] = current
			continue
		}
		if current == nil {
			return nil, fmt.Errorf("line %d: expected FROM IMAGE AS NAME", i+1)
		}
		if err := current.add(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return stages, nil
}

// add applies one instruction to the stage. It accepts ARG, WORKDIR, and a RUN other than go build,
// without recording them.
func (s *Stage) add(line string) error {
	instruction, rest, _ := strings.Cut(line, " ")
	switch instruction {
	case "ARG", "WORKDIR":
	case "USER":
		s.User = rest
	case "ENV":
		s.Env = append(s.Env, rest)
	case "EXPOSE":
		s.Exposed = append(s.Exposed, strings.Fields(rest)...)
	case "LABEL":
		key, value, _ := strings.Cut(rest, "=")
		s.Labels[key] = value
	case "ENTRYPOINT":
		return json.Unmarshal([]byte(rest), &s.Entrypoint)
	case "RUN":
		if m := goBuild.FindStringSubmatch(rest); m != nil {
			s.Programs[m[1]] = m[2]
		}
	case "COPY":
		m := copying.FindStringSubmatch(rest)
		if m == nil {
			return errors.New("expected COPY [--from=STAGE] [--chown=OWNER] SOURCES TARGET")
		}
		s.Copies = append(s.Copies, Copy{From: m[1], Owner: m[2], Sources: m[3], Target: m[4]})
	default:
		return fmt.Errorf("%q is not implemented: add it to tests/dockerfile", instruction)
	}
	return nil
}
