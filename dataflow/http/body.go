package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

const formType = "application/x-www-form-urlencoded"

func manyRecords() *rejection {
	return reject(http.StatusRequestEntityTooLarge, "the records of the body take more memory than "+
		remedy.Say("MaxPending; raise that, or send smaller batches"))
}

// A splitter passes the JSON value of each record of a request to add.
type splitter func(q *Request, add func(value []byte) error) error

func oneValue(q *Request, add func([]byte) error) error {
	err := add(withoutBOM(q.Body))
	if err == nil {
		return nil
	}
	var first json.RawMessage
	values := json.NewDecoder(bytes.NewReader(q.Body))
	if values.Decode(&first) == nil && (first[0] == '[' || first[0] == '{' && values.More()) {
		return fmt.Errorf("%w; a body with several records needs http.ReadJSONValues", err)
	}
	return checkIsJSON(q, err)
}

func eachValue(q *Request, add func([]byte) error) error {
	body := withoutBOM(q.Body)
	values, isInArray := json.NewDecoder(bytes.NewReader(body)), false
	for n := 1; ; {
		var value json.RawMessage
		var err error
		switch {
		case !values.More():
			if _, err = values.Token(); err == io.EOF && !isInArray {
				return nil
			}
			isInArray = false
		case !isInArray && bytes.HasPrefix(bytes.TrimSpace(body[values.InputOffset():]), []byte("[")):
			_, err = values.Token()
			isInArray = true
		default:
			if err = values.Decode(&value); err == nil {
				err = add(value)
			}
		}
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return checkIsJSON(q, fmt.Errorf("record %d: %w", n, err))
		}
		if value != nil {
			n++
		}
	}
}

func withoutBOM(body []byte) []byte { return bytes.TrimPrefix(body, []byte("\ufeff")) }

// checkIsJSON returns err, or 415 if the body is of another type. The media type matters only if the body does not even
// begin like JSON, because curl calls each body a form.
func checkIsJSON(q *Request, err error) error {
	media, body := mediaOf(q), bytes.TrimSpace(q.Body)
	if media == "" || strings.HasSuffix(media, "json") || len(body) == 0 || body[0] == '{' || body[0] == '[' ||
		json.Valid(body) {
		return err
	}
	reason := fmt.Sprintf("the body is %.50s; send JSON, or read it with ", media)
	switch {
	case bytes.HasPrefix(body, []byte("payload=")):
		reason += `http.ReadForm. On GitHub, set the webhook's "Content type" to application/json`
	case media == formType:
		reason += "http.ReadForm"
	default:
		reason += "http.Read or http.ReadFunc"
	}
	return reject(http.StatusUnsupportedMediaType, reason).with("Accept", "application/json")
}

func mediaOf(q *Request) string {
	media, _, _ := mime.ParseMediaType(q.Header.Get("Content-Type"))
	return media
}

func formValue(q *Request, add func([]byte) error) error {
	if bytes.HasPrefix(bytes.TrimSpace(q.Body), []byte("{")) {
		return add(q.Body)
	}
	if mediaOf(q) != formType {
		return reject(http.StatusUnsupportedMediaType, "send a form of the type "+formType).with("Accept", formType)
	}
	form, err := url.ParseQuery(string(q.Body))
	if err != nil || !bytes.ContainsRune(q.Body, '=') {
		return errors.New("the body is no form; want NAME=VALUE&NAME=VALUE, with escapes as in a URL")
	}
	if payload := form["payload"]; len(form) == 1 && len(payload) == 1 {
		return add([]byte(payload[0]))
	}
	object := map[string]any{}
	for name, values := range form {
		if !utf8.ValidString(name + "=" + strings.Join(values, "&")) {
			return fmt.Errorf("the field %.50q is not UTF-8", name)
		}
		object[name] = values
		if len(values) == 1 {
			object[name] = values[0]
		}
	}
	value, _ := json.Marshal(object) // it has only strings
	return add(value)
}

// decodeFile decodes a body into the records that next returns, and returns how many it has set.
func decodeFile(f *container.Format, q *Request, next func() unsafe.Pointer) (n int, err error) {
	// A format of text would decompress the body by itself, beyond MaxBody.
	if form, _ := text.Sniff(q.Body); !f.IsBinary && (form == text.GzipFormat || form == text.ZstdFormat) {
		return 0, errEncoding
	}
	d, err := f.Open(io.NewSectionReader(bytes.NewReader(q.Body), 0, int64(len(q.Body))), container.Position{})
	if err != nil {
		return 0, err
	}
	defer d.Close()
	for ; n <= q.maxRecords; n++ {
		if err := d.Next(next()); err == io.EOF {
			return n, nil
		} else if err != nil {
			return 0, err
		}
	}
	return 0, manyRecords()
}
