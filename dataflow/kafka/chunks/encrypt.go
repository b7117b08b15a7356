package chunks

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"filippo.io/age"
	"github.com/tinylib/msgp/msgp"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// encryptedName is the name of the header that marks encrypted records. Its value is the number of
// the format: age encrypts a MessagePack array of the key, the names and values of the headers, and
// the value of the original record.
const (
	encryptedName   = "flyball-encrypted"
	encryptedFormat = "1"
)

// Encrypt encrypts the paths, fields and data of chunks with age, for brokers that are not trusted.
// A recipient is a public key, age1…, or @FILE for a file with one on each line. The program
// age-keygen creates keys. Each of the recipients can read the chunks with [Decrypt].
//
// Readers of the topic can still see when chunks were written and how large they are. They can also
// see which chunks of one run of the flow belong to the same file. Anyone who knows a recipient can
// write chunks that it accepts, because age does not sign.
func Encrypt(recipients ...string) kafka.WriteOption {
	return kafka.AfterEncode(newEncrypter(recipients))
}

// Decrypt reads chunks that were written with [Encrypt]. The identity is the secret key of one of
// the recipients, AGE-SECRET-KEY-1…, or the file that age-keygen has written. Chunks that are not
// encrypted are refused, because the brokers could have written them.
func Decrypt(identity secret.Ref) dataflow.ReadOption[transfer.Chunk] {
	return kafka.BeforeDecode[transfer.Chunk](newDecrypter(identity))
}

// An encrypter encrypts records. The new key of a record is a hash of the old one, so that all
// chunks of a file still go to one partition. The hash depends on a secret, so that the brokers
// cannot find out paths by guessing. Each process has another secret, because receivers accept the
// chunks of a file from any partition.
type encrypter struct {
	recipients func() ([]age.Recipient, error)
	keySecret  [sha256.Size]byte
}

var _ interface {
	operator.Checker
	operator.Starter
} = (*encrypter)(nil)

func newEncrypter(recipients []string) *encrypter {
	e := &encrypter{
		recipients: sync.OnceValues(func() ([]age.Recipient, error) { return parseRecipients(recipients) }),
	}
	_, _ = rand.Read(e.keySecret[:]) // never fails
	return e
}

// Start reads the recipients.
func (e *encrypter) Start(context.Context, operator.Site) error {
	_, err := e.recipients()
	return err
}

// Check returns the error of Start.
func (e *encrypter) Check(ctx context.Context, t operator.Trial) error { return e.Start(ctx, t.Site()) }

// Convert encrypts a record.
func (e *encrypter) Convert(r *kafka.Record) error {
	recipients, err := e.recipients()
	if err != nil {
		return err
	}

	fields := msgp.AppendArrayHeader(nil, uint32(2+2*len(r.Headers)))
	fields = msgp.AppendBytes(fields, r.Key)
	for _, h := range r.Headers {
		fields = msgp.AppendBytes(msgp.AppendString(fields, h.Name), h.Value)
	}
	fields = msgp.AppendBytesHeader(fields, uint32(len(r.Value)))

	const overhead = 1 << 10 // bytes that age adds for a few recipients and 1 MiB of data
	encrypted := bytes.NewBuffer(make([]byte, 0, len(fields)+len(r.Value)+overhead))
	w, err := age.Encrypt(encrypted, recipients...)
	if err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	_, err = w.Write(fields)
	_, err2 := w.Write(r.Value)
	if err := errors.Join(err, err2, w.Close()); err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}

	hash := hmac.New(sha256.New, e.keySecret[:])
	hash.Write(r.Key)
	r.Key, r.Value = hash.Sum(nil), encrypted.Bytes()
	r.Headers = []kafka.Header{{Name: encryptedName, Value: []byte(encryptedFormat)}}
	return nil
}

// A decrypter decrypts records.
type decrypter struct {
	identities func() ([]age.Identity, error)
}

var _ interface {
	operator.Checker
	operator.Starter
} = (*decrypter)(nil)

func newDecrypter(identity secret.Ref) *decrypter {
	return &decrypter{sync.OnceValues(func() ([]age.Identity, error) { return parseIdentities(identity) })}
}

// Start reads the identities.
func (d *decrypter) Start(context.Context, operator.Site) error {
	_, err := d.identities()
	return err
}

// Check returns the error of Start.
func (d *decrypter) Check(ctx context.Context, t operator.Trial) error { return d.Start(ctx, t.Site()) }

// Convert decrypts a record.
func (d *decrypter) Convert(r *kafka.Record) error {
	identities, err := d.identities()
	if err != nil {
		return err
	}
	format, ok := headerOf(r, encryptedName)
	switch {
	case !ok:
		return errors.New("the record is not encrypted, so anyone could have written it; the sender needs the " +
			remedy.Say(remedy.Encrypt))
	case string(format) != encryptedFormat:
		return operator.Permanent(fmt.Errorf("%s: the encrypted record has format %q, and this program reads "+
			"format %s; update the program", placeOf(r), format, encryptedFormat))
	}

	decrypted, err := age.Decrypt(bytes.NewReader(r.Value), identities...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return operator.Permanent(fmt.Errorf("%s: the chunk is encrypted for other recipients; add the public key of "+
			"this identity, which age-keygen -y prints, to the %s of the sender, or give %s the identity of one of "+
			"the recipients", placeOf(r), remedy.Say(remedy.Encrypt), remedy.Say(remedy.DecryptName)))
	}
	if err != nil {
		return fmt.Errorf("decrypt: %w", err)
	}
	var content bytes.Buffer
	content.Grow(len(r.Value) + bytes.MinRead)
	if _, err := content.ReadFrom(decrypted); err != nil {
		return fmt.Errorf("decrypt: %w", err)
	}
	return parseEncrypted(content.Bytes(), r)
}

// checkDecrypted returns an error if a record is encrypted, because the source lacks [Decrypt].
func checkDecrypted(r *kafka.Record) error {
	if _, encrypted := headerOf(r, encryptedName); !encrypted {
		return nil
	}
	return operator.Permanent(fmt.Errorf("%s: the chunk is encrypted; %s", placeOf(r), remedy.Say(remedy.AddDecrypt)))
}

// parseEncrypted replaces the key, headers and value of r by the decrypted ones, which share the
// memory of content.
func parseEncrypted(content []byte, r *kafka.Record) error {
	f, n := readFields(content)
	r.Key, r.Headers = f.bytes("key"), nil
	for range max(0, n/2-1) {
		name := f.text("name of a header")
		r.Headers = append(r.Headers, kafka.Header{Name: name, Value: f.bytes("header")})
		if f.err != nil {
			break
		}
	}
	r.Value = f.bytes("value")
	if f.err != nil {
		return fmt.Errorf("the encrypted record is damaged: %w", f.err)
	}
	return nil
}

// parseRecipients reads public keys.
func parseRecipients(texts []string) (all []age.Recipient, err error) {
	for _, text := range texts {
		from := "the recipients"
		if file, ok := strings.CutPrefix(text, "@"); ok {
			content, err := os.ReadFile(file)
			if err != nil {
				return nil, operator.Permanent(fmt.Errorf("%s: read recipients: %w", remedy.Say(remedy.Encrypt), err))
			}
			from, text = file, string(content)
		}
		//lint:ignore SA1019 users have X25519 keys; post-quantum ones pass as well
		some, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil { // the error does not show the text, which may be a secret key by mistake
			return nil, operator.Permanent(fmt.Errorf("%s: %s: %w; want public keys, age1…, or @FILE",
				remedy.Say(remedy.Encrypt), from, err))
		}
		all = append(all, some...)
	}
	if len(all) == 0 {
		return nil, operator.Permanent(errors.New(remedy.Say(remedy.Encrypt) + " has no recipient; give a " +
			"public key, age1…, which age-keygen prints"))
	}
	return all, nil
}

// parseIdentities reads secret keys.
func parseIdentities(from secret.Ref) ([]age.Identity, error) {
	const advice = "give the secret key that age-keygen has written, as env:NAME or @FILE"
	text, err := from.Value()
	if err == nil && text == "" {
		err = errors.New("the identity is empty")
	}
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("%s: %w; %s", remedy.Say(remedy.Decrypt), err, advice))
	}
	identities, err := age.ParseIdentities(strings.NewReader(text))
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("%s: %s: %w; %s", remedy.Say(remedy.Decrypt), from, err, advice))
	}
	return identities, nil
}
