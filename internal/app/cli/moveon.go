package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/sidecar"
)

// override returns the option that lets a command continue despite err, or "". An administrator
// must decide whether its loss is acceptable.
func override(command string, err error) string {
	var (
		lost       interface{ Loss() string }
		option     interface{ Option() string }
		rival      *sidecar.AnotherInstanceError
		checkpoint *sidecar.LostCheckpointError
		confirm    interface{ Confirmation() string }
	)
	switch {
	case command != "run" && errors.As(err, new(*sidecar.SeekOfferError)): // no other command has --seek
		return ""
	case errors.As(err, &option) && option.Option() != "":
		return option.Option()
	case errors.As(err, &lost) && lost.Loss() != "": // an error of another instance may have none
		return "--accept-loss=" + lost.Loss()
	case errors.As(err, &rival) && !rival.Stays:
		return "--take-over"
	case errors.As(err, &confirm):
		return confirm.Confirmation()
	case errors.As(err, &checkpoint) && command == "run" && !checkpoint.OtherVersion():
		return anew(checkpoint.Job)
	}
	return ""
}

// refusesEdit reports whether err means that the stored state does not fit an edited pipeline.
func refusesEdit(err error) bool {
	if start, ok := errors.AsType[*refusedStartError](err); ok {
		return refusesEdit(start.cause)
	}
	if ahead, ok := errors.AsType[*refusalAheadError](err); ok {
		return slices.ContainsFunc(ahead.refusals, refusesEdit)
	}
	return errors.As(err, new(*sidecar.StateLossError)) || errors.As(err, new(*sidecar.NullsError))
}

var numbered = regexp.MustCompile(`^(.*)-([0-9]{1,9})$`)

// anew returns the option that starts a job again under another name, with empty state.
func anew(job string) string {
	if parts := numbered.FindStringSubmatch(job); parts != nil {
		if n, err := strconv.Atoi(parts[2]); err == nil {
			return fmt.Sprintf("--job=%s-%d", parts[1], n+1)
		}
	}
	return "--job=" + job + "-2"
}
