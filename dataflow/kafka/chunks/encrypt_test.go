package chunks

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// newIdentity creates a key and returns the recipient and a file with the secret.
func newIdentity(t testing.TB) (recipient string, identity secret.Ref) {
	t.Helper()
	//lint:ignore SA1019 users have such keys
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key.txt")
	if err := os.WriteFile(file, []byte("# a comment\n"+id.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return id.Recipient().String(), secret.Ref("@" + file)
}

func TestEncryptedRecordHidesChunk(t *testing.T) {
	alice, aliceKey := newIdentity(t)
	bob, bobKey := newIdentity(t)
	_, eveKey := newIdentity(t)
	file := filepath.Join(t.TempDir(), "recipients")
	if err := os.WriteFile(file, []byte("# bob\n"+bob+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	e := newEncrypter([]string{alice, "@" + file})

	want := chunkOf("secret run/spectrum.raw", strings.Repeat("0.7 ", 50_000))
	var r, other kafka.Record
	for _, into := range []*kafka.Record{&r, &other} {
		if err := encode(want, into); err != nil {
			t.Fatal(err)
		}
		if err := e.Convert(into); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(r.Key, other.Key) {
		t.Error("two chunks of a file have different keys")
	}
	all := slices.Concat(r.Key, r.Value, []byte(r.Headers[0].Name), r.Headers[0].Value)
	// Each part is too long to occur in random bytes by chance.
	for _, part := range []string{"secret", "spectrum", "0.7 0.7 ", "version", headerName} {
		if bytes.Contains(all, []byte(part)) {
			t.Errorf("the record contains %q", part)
		}
	}

	for _, identity := range []secret.Ref{aliceKey, bobKey} {
		plain := r
		var got transfer.Chunk
		if err := newDecrypter(identity).Convert(&plain); err != nil {
			t.Fatal(err)
		}
		if err := decode(plain, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}

	forOthers := r
	wantError(t, "other recipients", true, newDecrypter(eveKey).Convert(&forOthers))
	wantError(t, "option chunks.Decrypt", true, decode(r, new(transfer.Chunk)))
	wantError(t, "option chunks.Decrypt", true, decodeOpenMSI(r, new(transfer.Chunk)))
	wantError(t, "not encrypted", false, newDecrypter(aliceKey).Convert(&kafka.Record{Value: []byte("forged")}))
	damaged := kafka.Record{Value: bytes.Clone(r.Value), Headers: r.Headers}
	damaged.Value[len(damaged.Value)-1]++
	wantError(t, "decrypt", false, newDecrypter(aliceKey).Convert(&damaged))
}

// wantError checks the text of an error and whether it stops a flow that drops records.
func wantError(t *testing.T, text string, stops bool, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || operator.IsPermanent(err) != stops {
		t.Errorf("got %v, permanent: %t; want an error with %q, permanent: %t", err, operator.IsPermanent(err), text,
			stops)
	}
}

// TestMissingKeysAreReported starts sources and sinks without usable keys.
func TestMissingKeysAreReported(t *testing.T) {
	recipient, identity := newIdentity(t)
	text, err := identity.Value()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("NOT_A_KEY", "swordfish")
	for _, c := range []struct {
		converter kafka.Converter
		want      string
	}{
		{newEncrypter(nil), "no recipient"},
		{newEncrypter([]string{recipient, "swordfish"}), "want public keys"},
		{newEncrypter([]string{strings.TrimSpace(text)}), "want public keys"},
		{newEncrypter([]string{"@/no/such/file"}), "no such file"},
		{newDecrypter(""), "the identity is empty; give the secret key"},
		{newDecrypter("env:NOT_SET_ANYWHERE"), "not set; give the secret key"},
		{newDecrypter("env:NOT_A_KEY"), "env:NOT_A_KEY"},
	} {
		err := c.converter.Start(t.Context(), operator.Site{})
		wantError(t, c.want, true, err)
		if err != nil && (strings.Contains(err.Error(), "swordfish") || strings.Contains(err.Error(), "SECRET-KEY")) {
			t.Errorf("the error contains the secret: %v", err)
		}
	}
}

// TestEncryptedFilesArrive sends encrypted files through a topic, in which no path can be read.
func TestEncryptedFilesArrive(t *testing.T) {
	recipient, identity := newIdentity(t)
	files, topic, dir := randomFiles(30, 100_000), newTopic(t, 3), t.TempDir()
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		Write(dataflowtest.FromSlice(g, "chunks", files.split(10_000)), "out", topic, Encrypt(recipient))
	})
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		chunks := Read(g, "in", topic, kafka.UntilEnd[transfer.Chunk](), Decrypt(identity))
		transfer.WriteDirectory(chunks, "archive", dir)
	})
	files.want(t, dir)
}

// BenchmarkEncrypt compares the encryption of a chunk with its hash, which each chunk needs too.
func BenchmarkEncrypt(b *testing.B) {
	recipient, identity := newIdentity(b)
	e, d := newEncrypter([]string{recipient}), newDecrypter(identity)
	for _, c := range []struct {
		name string
		size int
	}{{"4KiB", 4 << 10}, {"512KiB", 512 << 10}} {
		k := chunkOf("a.raw", strings.Repeat("x", c.size))
		var r, encrypted kafka.Record
		if err := encode(k, &r); err != nil {
			b.Fatal(err)
		}
		encrypted = r
		if err := e.Convert(&encrypted); err != nil {
			b.Fatal(err)
		}
		for name, step := range map[string]func() error{
			"encrypt": func() error { r := r; return e.Convert(&r) },
			"decrypt": func() error { r := encrypted; return d.Convert(&r) },
			"hash":    func() error { _ = sha256.Sum256(k.Data); return nil },
			"encode":  func() error { return encode(k, new(kafka.Record)) },
			"decode":  func() error { return decode(r, new(transfer.Chunk)) },
		} {
			b.Run(c.name+"/"+name, func(b *testing.B) {
				b.SetBytes(int64(c.size))
				for b.Loop() {
					if err := step(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
