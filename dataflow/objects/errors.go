package objects

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// An answerError is an answer that is not the result of its request. It has a code only if the store has given one.
type answerError struct {
	XMLName               xml.Name `xml:"Error"`
	Code, Message, Region string

	status   int
	isWrite  bool // the request has content for an object, or begins or completes its upload
	wantsTLS bool
}

func (e *answerError) Error() string { return e.Message }

// A transportError is the reason why a request has got no answer.
type transportError struct{ error }

func (e transportError) Unwrap() error { return e.error }

const notOfStore = "the answer is not that of an S3-compatible store"

// reject closes an answer, and returns its error.
func reject(answer *http.Response) error {
	defer answer.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10)) // a part may do
	return errorIn(answer, body)
}

// maxSkew is the difference of clocks above which it may be the reason for a refusal. Most stores allow 15 minutes.
const maxSkew = 5 * time.Minute

// errorIn returns the error in an answer with a body.
func errorIn(answer *http.Response, body []byte) error {
	e := &answerError{}
	if xml.Unmarshal(body, e) != nil || e.Code == "" {
		line, _, _ := bytes.Cut(bytes.TrimSpace(body), []byte("\n"))
		e = &answerError{Message: fmt.Sprintf("%s: %s, %.100q", notOfStore, answer.Status, line)}
		e.wantsTLS = bytes.Contains(body, []byte("HTTP request to an HTTPS server")) || // of Go
			bytes.Contains(body, []byte("HTTP request was sent to HTTPS port")) // of nginx
	} else {
		e.Message = strings.TrimSpace(strings.TrimSuffix(e.Message, ".") + " (" + e.Code + ")")
	}
	if at, err := http.ParseTime(answer.Header.Get("Date")); err == nil && time.Since(at).Abs() > maxSkew {
		e.Message += fmt.Sprintf("; the clocks of this machine and of the store differ by %v",
			time.Since(at).Round(time.Second).Abs())
	}
	r := answer.Request
	e.status = answer.StatusCode
	e.Region = cmp.Or(strings.TrimSpace(e.Region), answer.Header.Get("X-Amz-Bucket-Region"))
	e.isWrite = r.Method == http.MethodPut || r.Method == http.MethodPost && !r.URL.Query().Has("delete")
	return e
}

// errOtherVersion has no code, because only a listing can tell a new version from the answer of a gateway.
var errOtherVersion error = &answerError{
	status: http.StatusConflict, Message: "the answer is not for the version of the object that the store lists",
}

// An alteredError says how an answer differs from the stored bytes that were asked for.
type alteredError string

func (e alteredError) Error() string { return "the store or a proxy " + string(e) }

const (
	errRange  alteredError = "ignores ranges"
	errPacked alteredError = "compresses the object"
	errLength alteredError = "does not send the object with its stored length, and may unpack it"
)

// answerOf returns the answer in an error, or a zero one.
func answerOf(err error) *answerError {
	answer, _ := errors.AsType[*answerError](err)
	return cmp.Or(answer, &answerError{})
}

// codeOf returns the code with which the store has refused a request, or "".
func codeOf(err error) string { return answerOf(err).Code }

// statusOf returns the HTTP status of an answer, which need not be the store's, or 0.
func statusOf(err error) int { return answerOf(err).status }

// Codes of errors.
const (
	accessDenied = "AccessDenied"
	noSuchKey    = "NoSuchKey"
	noSuchUpload = "NoSuchUpload"
	clockSkewed  = "RequestTimeTooSkewed"
	archived     = "InvalidObjectState"
)

var (
	// keyRefusals are the codes with which stores refuse an access key.
	keyRefusals = []string{
		"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId", "ExpiredToken",
		"TokenRefreshRequired", "InvalidSecurity", "Unauthorized",
	}
	// refusalCodes are those with which they refuse an object because of its key or size.
	refusalCodes = []string{
		"KeyTooLongError", "EntityTooLarge", "InvalidURI", "XMinioInvalidObjectName", "XMinioInvalidResourceName",
		"XMinioParentIsObject", "XMinioObjectExistsAsDirectory",
	}
	// busyCodes are those with which they ask clients to come back later, and faultCodes those of other failures that
	// may pass. Stores also send them with the status 200, after a long request.
	busyCodes = []string{
		"SlowDown", "SlowDownRead", "SlowDownWrite", "ServiceUnavailable", "Throttling", "ThrottlingException",
		"RequestLimitExceeded", "RequestThrottled", "KMS.ThrottlingException",
	}
	faultCodes = []string{
		"InternalError", "RequestError", "RequestTimeout", "OperationAborted", "ConditionalRequestConflict",
	}
)

// isRefusal reports whether the store does not accept an object, but may accept others.
func isRefusal(err error) bool { return slices.Contains(refusalCodes, codeOf(err)) }

// isUnavailable reports whether the store cannot be reached, asks clients to come back later, or something else answers
// in its place.
func isUnavailable(err error) bool {
	switch answer := answerOf(err); answer.status {
	case 0:
		_, isTransport := errors.AsType[transportError](err)
		_, isNetwork := errors.AsType[net.Error](err)
		return !isUntrusted(err) && !errors.Is(err, http.ErrSchemeMismatch) && (isTransport || isNetwork ||
			errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed))
	case http.StatusServiceUnavailable, http.StatusBadGateway, http.StatusGatewayTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusPreconditionFailed, http.StatusRequestEntityTooLarge, http.StatusNotImplemented:
		return false // whoever says so means this request
	default:
		return answer.Code == "" && !answer.wantsTLS || slices.Contains(busyCodes, answer.Code)
	}
}

// isFault reports whether the store has answered that it has a problem itself.
func isFault(err error) bool {
	const clientClosed = 499 // of nginx
	status := statusOf(err)
	return status >= 500 && status != http.StatusNotImplemented || status == http.StatusRequestTimeout ||
		status == clientClosed || slices.Contains(faultCodes, codeOf(err))
}

// explain adds the action, the bucket and a remedy to an error. It marks an error that a retry cannot change as
// permanent, the absence of the store as unavailable, and a refused login by the rule of remote.Login.
func (c *client) explain(action, bucket string, err error) error {
	if err == nil || operator.IsPermanent(err) || operator.IsUnavailable(err) || errors.Is(err, context.Canceled) {
		return err
	}
	at := fmt.Sprintf("%s bucket %q at %s", action, bucket, &c.endpoint)
	switch remedy, isFinal := c.remedy(err); {
	case isFinal && loginFailure(err) != "":
		return c.login.Refused(fmt.Errorf("%s: %w; %s%s", at, err, remedy, c.defaultNote))
	case isFinal:
		return operator.Permanent(fmt.Errorf("%s: %w; %s%s", at, err, remedy, c.defaultNote))
	case remedy != "":
		return fmt.Errorf("%s: %w; %s", at, err, remedy)
	case !isUnavailable(err):
		return fmt.Errorf("%s: %w", at, err)
	case statusOf(err) == 0:
		at += ": the store does not answer"
	}
	return operator.Unavailable(fmt.Errorf("%s: %w; check the endpoint, and that the store runs%s", at, err,
		c.defaultNote))
}

// either returns the text for the fields of a [Store], or that for the URL of [Blobs].
func (c *client) either(forStore, forURL string) string {
	if c.forCheckpoints {
		return forURL
	}
	return forStore
}

// remedy returns the advice for an error, or "", and whether a retry cannot change the error.
func (c *client) remedy(err error) (advice string, isFinal bool) {
	answer := answerOf(err)
	_, isAltered := errors.AsType[alteredError](err)
	switch code := answer.Code; {
	case isAltered:
		return "let it pass objects and ranges as they are stored, or use another endpoint", true
	case isUntrusted(err):
		return c.either("give the authority that signed the store's certificate ("+remedy.Say(remedy.StoreCA)+")",
			"name the authority that signed the store's certificate in AWS_CA_BUNDLE"), true
	case errors.Is(err, http.ErrSchemeMismatch):
		return "the store wants no TLS: begin the endpoint with http://", true
	case answer.wantsTLS:
		return "the store wants TLS: begin the endpoint with https://", true
	case code == "" && answer.status == http.StatusRequestEntityTooLarge:
		return "let the proxy before the store accept larger requests", false
	case code == "" || isUnavailable(err):
		return "", false

	case code == clockSkewed: // checkpoints outlast a machine that has slept, or a clock that is being set
		return "set the clock that is wrong", !c.forCheckpoints
	case code == "NoSuchBucket":
		return "create the bucket, or correct its name", true
	case code == "InvalidBucketName":
		return "correct the name of the bucket", true
	case code == "AuthorizationHeaderMalformed", code == "InvalidRegion", code == "PermanentRedirect",
		c.forCheckpoints && answer.Region != "" && answer.Region != c.region && answer.status/100 != 5:
		region := cmp.Or(answer.Region, "that of the bucket")
		return c.either("set the region to "+region+" ("+remedy.Say(remedy.Region)+")",
			"add region="+cmp.Or(answer.Region, "REGION")+" to the query of the URL") + ", and use its endpoint", true
	case c.forCheckpoints && isRefusal(err):
		return "choose another prefix", true
	case code == accessDenied, code == "AllAccessDisabled", slices.Contains(keyRefusals, code):
		return c.keyRemedy(answer), true
	case isFault(err):
		return "", false
	case strings.HasPrefix(strings.ToUpper(code), "KMS"),
		answer.isWrite && c.encryption != nil && (code == "NotImplemented" || code == "InvalidArgument"):
		return "check that the store has the encryption " + c.encryptionSetting() + " and its key", true
	}
	return "", false
}

func (c *client) encryptionSetting() string {
	return c.either("("+remedy.Say(remedy.Encryption)+")", "(encryption= in the URL)")
}

// keyRemedy returns the advice for a refusal of the access key, or for a missing permission.
func (c *client) keyRemedy(answer *answerError) string {
	isKey, origin := slices.Contains(keyRefusals, answer.Code), c.keys.origin
	switch {
	case origin == "":
		return c.either(
			"allow anonymous requests, or give an access key, a role or a profile ("+remedy.Say(remedy.AccessKey)+")",
			"no key was found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_SHARED_CREDENTIALS_FILE or "+
				"AWS_WEB_IDENTITY_TOKEN_FILE")
	case isKey && !c.forCheckpoints && !c.keys.changes:
		return cmp.Or(map[string]string{
			"InvalidAccessKeyId":    "check the access key (" + remedy.Say(remedy.AccessKey) + ")",
			"InvalidSecurity":       "check the access key and its secret",
			"Unauthorized":          "check the access key and its secret",
			"SignatureDoesNotMatch": "check the secret of the access key (" + remedy.Say(remedy.SecretKey) + ")",
			"ExpiredToken": "renew the temporary credentials and their token (" +
				remedy.Say(remedy.SessionToken) + ")",
		}[answer.Code], "check the session token ("+remedy.Say(remedy.SessionToken)+")")
	case answer.Code == "ExpiredToken":
		return "renew the key in " + origin
	case isKey:
		return "check the key in " + origin
	}
	remedy := c.either("allow the access key to use the bucket",
		"allow s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject to the key in "+origin)
	if answer.isWrite {
		remedy += ". If the bucket's policy demands encryption, ask for that kind and key " + c.encryptionSetting() +
			"; SSE-KMS also needs kms:GenerateDataKey and kms:Decrypt"
	}
	return remedy
}
