// Package secret keeps passwords out of the parameters of flows. Plans, logs, stored jobs and web
// pages show parameters.
//
// A [Ref] is a parameter that names the place of a secret.
package secret

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// A Ref refers to a password, a key or a token. env:NAME is the value of an environment variable.
// @FILE is the content of a file without the last line end. Each node of a cluster reads the secret
// itself.
//
// For PostgreSQL, Kafka and object stores it may also be a cloud identity, such as iam:aws; see [Register].
type Ref string

// ErrNoReference is the error for a string that is not a reference.
var ErrNoReference = errors.New("a secret is not written here, where others can read it; want env:NAME or @FILE")

// UnmarshalText accepts a reference, or an empty text for no secret. Its error is [ErrNoReference],
// which does not contain the text, because that may be the secret itself.
func (r *Ref) UnmarshalText(text []byte) error {
	name, isEnv := strings.CutPrefix(string(text), "env:")
	file, isFile := strings.CutPrefix(string(text), "@")
	if len(text) > 0 && (!isEnv || name == "") && (!isFile || file == "") && !Ref(text).IsIdentity() {
		return ErrNoReference
	}
	*r = Ref(text)
	return nil
}

// MarshalText returns the reference.
func (r Ref) MarshalText() ([]byte, error) { return []byte(r), nil }

// Value reads the secret. It may have changed since the last call. Without a reference it is empty.
func (r Ref) Value() (string, error) {
	if r == "" {
		return "", nil
	}
	if r.IsIdentity() {
		return "", fmt.Errorf("secret %s: a cloud identity cannot be used here; want env:NAME or @FILE", r)
	}
	if name, ok := strings.CutPrefix(string(r), "env:"); ok {
		value, set := os.LookupEnv(name)
		if !set {
			return "", fmt.Errorf("secret %s: the environment variable is not set", r)
		}
		return value, nil
	}

	file, ok := strings.CutPrefix(string(r), "@")
	if !ok {
		return "", errors.New("a secret is neither env:NAME nor @FILE")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("secret %s: %w", r, err)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r"), nil
}
