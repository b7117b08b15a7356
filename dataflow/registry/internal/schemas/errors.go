package schemas

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

var (
	// errNotFound is the result of a request for something that no node has.
	errNotFound = errors.New("it is not there")
	// errNoSchema is the error for a successful answer without a schema or an ID.
	errNoSchema = errors.New("the answer has no schema")
)

// isNotFound reports whether a node has answered that a schema or subject does not exist.
// Servers that are not registries answer without an error code.
func isNotFound(err error) bool {
	answer, ok := errors.AsType[*sr.ResponseError](err)
	return ok && answer.StatusCode == http.StatusNotFound && answer.ErrorCode > http.StatusNotFound
}

// isRefusal reports whether a node has refused the user or the schema, as all other nodes would.
func isRefusal(err error) bool {
	answer, ok := errors.AsType[*sr.ResponseError](err)
	refusals := []int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusConflict, http.StatusUnprocessableEntity,
	}
	return ok && slices.Contains(refusals, answer.StatusCode)
}

const noRegistry = "there is no schema registry at this address; correct it"

// remedies are by status, for answers that another attempt would get again.
var remedies = map[int]string{
	http.StatusUnauthorized:        "check user and password",
	http.StatusForbidden:           "check user and password, and allow the user to use the subject",
	http.StatusNotFound:            noRegistry,
	http.StatusMethodNotAllowed:    noRegistry,
	http.StatusConflict:            "make the type compatible with earlier versions, or use another subject",
	http.StatusUnprocessableEntity: "the registry does not take this schema",
}

// serverError adds the action, the address and a remedy to the error of a node. It marks an error that a retry cannot
// change as permanent, a failure to log in by the rule of login, and all others as unavailable.
//
// The result does not wrap err. For a closed connection that is io.EOF, which callers could take for the end of
// their input.
func serverError(action, address string, login *remote.Login, err error) error {
	at := fmt.Sprintf("%s at schema registry %s", action, address)
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return answerError(at, login, answer)
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err // the rest repeats the address
	}

	_, isCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	_, isOtherJSON := errors.AsType[*json.UnmarshalTypeError](err)
	syntax, isNoJSON := errors.AsType[*json.SyntaxError](err)
	isCut := isNoJSON && strings.Contains(syntax.Error(), "unexpected end")
	switch {
	case isCertificate:
		return login.Refused(fmt.Errorf("%s: %v; give the authority that signed the registry's certificate (CA)",
			at, err))
	case errors.Is(err, http.ErrSchemeMismatch):
		return login.Refused(fmt.Errorf("%s: %v; begin the address with http://", at, err))
	case isOtherJSON, isNoJSON && !isCut, err == errNoSchema:
		return login.Refused(fmt.Errorf("%s: %v; %s", at, err, noRegistry))
	case operator.IsPermanent(err):
		return login.Refused(fmt.Errorf("%s: %v", at, err))
	}
	return operator.Unavailable(fmt.Errorf("%s: %v; check the address, or remove it if its node is gone", at, err))
}

// answerError is serverError for an answer with the status of an error.
func answerError(at string, login *remote.Login, answer *sr.ResponseError) error {
	status := answer.StatusCode
	err := fmt.Errorf("%s: %s", at, http.StatusText(status))
	if answer.Message != "" {
		err = fmt.Errorf("%w: %s", err, answer.Message)
	}

	if remedy := remedies[status]; remedy != "" {
		err = fmt.Errorf("%w; %s", err, remedy)
	}
	switch {
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests,
		status == http.StatusRequestTimeout:
		return operator.Unavailable(err)
	case status == http.StatusConflict, status == http.StatusUnprocessableEntity,
		status == http.StatusBadRequest && answer.ErrorCode != 0:
		return operator.Permanent(err) // the registry has judged the request
	}
	return login.Refused(err) // gateways have statuses of their own
}
