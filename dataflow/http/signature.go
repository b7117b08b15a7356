package http

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// The headers of Standard Webhooks.
const (
	headerID        = "Webhook-Id"
	headerTimestamp = "Webhook-Timestamp"
	headerSignature = "Webhook-Signature"
)

// readKeys returns the lines of a secret. It returns none only if there is no reference.
func readKeys(ref secret.Ref) (keys [][]byte, err error) {
	text, err := ref.Value()
	if err != nil || ref == "" {
		return nil, err
	}
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, "\r\n"); line != "" {
			keys = append(keys, []byte(line))
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("secret %s is empty", ref)
	}
	return keys, nil
}

// readStandardKeys is readKeys for keys in the form of Standard Webhooks.
func readStandardKeys(ref secret.Ref) ([][]byte, error) {
	keys, err := readKeys(ref)
	for i, key := range keys {
		text := strings.TrimRight(strings.TrimPrefix(string(key), "whsec_"), "=")
		if keys[i], err = base64.RawStdEncoding.DecodeString(text); err != nil || len(keys[i]) == 0 {
			return nil, fmt.Errorf("secret %s is no key of Standard Webhooks; want whsec_ followed by base64, such as "+
				"that of: openssl rand -base64 32", ref)
		}
	}
	return keys, err
}

func mac(key []byte, prefix string, body []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(prefix))
	h.Write(body)
	return h.Sum(nil)
}

// sign returns the signatures of Standard Webhooks, one for each key.
func sign(keys [][]byte, id, timestamp string, body []byte) (signatures []string) {
	for _, key := range keys {
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac(key, id+"."+timestamp+".", body)))
	}
	return signatures
}
