package cli

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/sidecar"
)

// This file finds the command-line option with which a user can continue after an error, such as
// --accept-loss. report in cli.go prints it.

// override returns the option that lets a command continue despite err, or "". Several options are
// on separate lines. command is the first argument, such as "run". Weir only suggests the option:
// an administrator must decide whether the loss that it causes is acceptable.
//
// Errors name their option through a method. Option and Confirmation return a whole option, and
// Loss returns the value for --accept-loss.
func override(command string, err error) string {
	var (
		lost    interface{ Loss() string }
		option  interface{ Option() string }
		rival   *sidecar.AnotherInstanceError
		confirm interface{ Confirmation() string }
	)
	switch {
	case command != "run" && errors.As(err, new(*sidecar.SeekOfferError)): // no other command has --seek
		return ""
	case errors.As(err, &option) && option.Option() != "":
		return option.Option()
	// An error that another instance has reported always has the method Loss. It returns "" if
	// --accept-loss does not apply.
	case errors.As(err, &lost) && lost.Loss() != "":
		return "--accept-loss=" + lost.Loss()
	// Another instance of the job is active. Stays is true if fencing cannot displace it, as when
	// both use the same directory.
	case errors.As(err, &rival) && !rival.Stays:
		return "--take-over"
	case errors.As(err, &confirm):
		return confirm.Confirmation()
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
	return errors.As(err, new(*sidecar.StateLossError)) || errors.As(err, new(*sidecar.NullsError)) ||
		errors.As(err, new(sidecar.MovedReaderError))
}
