package report

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// WithoutLeader returns the record of a job whose leader does not answer. A job that runs is reported as waiting.
func WithoutLeader(r *nodev1.Job, why error) *nodev1.Job {
	if r.State > nodev1.Job_STATE_WAITING {
		return r
	}
	r = proto.CloneOf(r)
	r.State = nodev1.Job_STATE_WAITING
	r.Reason = fmt.Sprintf("waiting for %s to lead it: %v", cmp.Or(r.Lead, "a node"), why)
	return r
}

// StateOf returns the state of a job in lower case, such as "running".
func StateOf(j *nodev1.Job) string {
	return strings.ToLower(strings.TrimPrefix(j.GetState().String(), "STATE_"))
}

// plainArgument matches arguments that a shell reads as one word without quotes.
var plainArgument = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote quotes a command-line argument for a POSIX shell, if it needs quotes.
func Quote(argument string) string {
	if plainArgument.MatchString(argument) {
		return argument
	}
	return "'" + strings.ReplaceAll(argument, "'", `'\''`) + "'"
}

// maxLabel is the greatest length of a savepoint's label in bytes.
const maxLabel = 120

// CheckLabel returns an error if a savepoint's label is too long.
func CheckLabel(label string) error {
	if len(label) > maxLabel {
		return fmt.Errorf("the label is longer than %d bytes", maxLabel)
	}
	return nil
}
