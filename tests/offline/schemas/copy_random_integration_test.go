//go:build integration

package schemas

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The test for Protobuf has Google's own library already.
func TestCopiesSatisfyThePythonLibraries(t *testing.T) {
	judge := startJudge(t)
	for format, draw := range map[string]func(*testing.T, *rand.Rand) drawn{"avro": drawAvro, "json": drawJSONSchema} {
		t.Run(format, func(t *testing.T) {
			checkCopies(t, func(t *testing.T, r *rand.Rand) drawn {
				d := draw(t, r)
				d.differ = func(original, copied []byte) string {
					why, err := judge(object{"format": format, "schema": d.schema, "original": original, "copied": copied})
					must(t, err)
					return why
				}
				return d
			})
		})
	}
}

// startJudge starts judge_copies.py, and returns a function that asks it.
func startJudge(t *testing.T) func(request object) (why string, err error) {
	t.Helper()
	install := exec.Command("../../real/registry/registry.sh", "python")
	install.Stderr = os.Stderr
	python, err := install.Output()
	must(t, err)

	cmd := exec.Command(strings.TrimSpace(string(python)), "judge_copies.py")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		must(t, in.Close())
		must(t, cmd.Wait())
	})

	requests, answers := json.NewEncoder(in), json.NewDecoder(out)
	return func(request object) (why string, err error) {
		if err := requests.Encode(request); err != nil {
			return "", err
		}
		err = answers.Decode(&why)
		return why, err
	}
}
