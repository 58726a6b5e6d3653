package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/weirstream/weir/internal/report/clip"
)

var (
	// ErrNotFound means that the table or its namespace does not exist.
	ErrNotFound = errors.New("404 Not Found")
	// ErrConflict means that a requirement of a commit did not hold, or that a name is taken.
	// Lakekeeper also refuses a property with it.
	ErrConflict = errors.New("409 Conflict")

	errBadRequest = errors.New("400 Bad Request")
	errLogin      = errors.New("the login was refused")
)

const (
	// statusTokenExpired is what some catalogs send in place of 401.
	statusTokenExpired = 419
	// maxErrorBytes limits the body of a failure, and maxShownBytes the message that is shown of it.
	maxErrorBytes, maxShownBytes = 256 << 10, 400
)

// statusError describes a response that is no success. It shows only the message of an error in the
// protocol's form or in that of AWS, and removes secrets from that.
func statusError(status int, body io.Reader, secrets []string) error {
	var reply struct {
		Error   struct{ Message string }
		Message string
	}
	_ = json.NewDecoder(io.LimitReader(body, maxErrorBytes)).Decode(&reply) // a proxy may send any text
	message := cmp.Or(reply.Error.Message, reply.Message)
	for _, secret := range secrets {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "***")
		}
	}
	if message != "" {
		message = ": " + clip.Middle(strings.Join(strings.Fields(message), " "), maxShownBytes)
	}

	switch status {
	case http.StatusBadRequest:
		return fmt.Errorf("%w%s", errBadRequest, message)
	case http.StatusNotFound:
		return fmt.Errorf("%w%s", ErrNotFound, message)
	case http.StatusConflict:
		return fmt.Errorf("%w%s", ErrConflict, message)
	case http.StatusUnauthorized, statusTokenExpired:
		return fmt.Errorf("%w with status %d%s; check the option credential, token or rest.sigv4-enabled",
			errLogin, status, message)
	case http.StatusForbidden: // AWS also sends that for expired keys
		return fmt.Errorf("%w with status %d%s; grant the job's login access to the table", errLogin, status, message)
	}
	return fmt.Errorf("%d %s%s", status, http.StatusText(status), message)
}
