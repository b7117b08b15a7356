package http

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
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

// verifyStandard checks a signature of Standard Webhooks.
func verifyStandard(q *Request, keys [][]byte, maxAge time.Duration) error {
	id, timestamp := standardHeader(q.Header, headerID), standardHeader(q.Header, headerTimestamp)
	if id == "" || timestamp == "" {
		return fmt.Errorf("the request lacks a valid %s or %s; for other signatures, see "+
			remedy.Say("SignatureHeader and http.From"),
			headerID, headerTimestamp)
	}
	if err := checkAge(headerTimestamp, timestamp, maxAge); err != nil {
		return err
	}
	for _, want := range sign(keys, id, timestamp, q.Body) {
		for got := range strings.FieldsSeq(standardHeader(q.Header, headerSignature)) {
			if hmac.Equal([]byte(got), []byte(want)) {
				return nil
			}
		}
	}
	return errSignature(headerSignature)
}

// verifyBody checks a header with the HMAC of the body alone.
func verifyBody(header string, q *Request, keys [][]byte) error {
	text := strings.TrimPrefix(q.Header.Get(header), "sha256=")
	if sum, err := base64.StdEncoding.DecodeString(text); err == nil && len(sum) == sha256.Size {
		text = hex.EncodeToString(sum)
	}
	if !hasHexMAC(keys, "", q.Body, text) {
		return errSignature(header)
	}
	return nil
}

// hasHexMAC reports whether any signature is the HMAC of a prefix and a body under any key, in hex.
func hasHexMAC(keys [][]byte, prefix string, body []byte, signatures ...string) bool {
	for _, key := range keys {
		want := mac(key, prefix, body)
		for _, text := range signatures {
			if got, err := hex.DecodeString(text); err == nil && hmac.Equal(got, want) {
				return true
			}
		}
	}
	return false
}

// hasKey reports whether a text is one of the keys, in a time that does not show how much of it is right.
func hasKey(keys [][]byte, text string) bool {
	return slices.ContainsFunc(keys, func(key []byte) bool { return hmac.Equal(key, []byte(text)) })
}

// checkAge checks a time of a header, in seconds since 1970.
func checkAge(header, timestamp string, maxAge time.Duration) error {
	seconds, err := strconv.ParseInt(timestamp, 10, 40)
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > maxAge {
		return fmt.Errorf("the time in the header %s is not within %v of now; check the clocks"+
			remedy.Say(", or raise MaxAge"),
			header, maxAge)
	}
	return nil
}

func errSignature(header string) error {
	return fmt.Errorf("the header %s lacks a valid signature", header)
}
