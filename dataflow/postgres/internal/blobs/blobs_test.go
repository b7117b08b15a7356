//go:build linux

package blobs_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/blobs"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

func open(t *testing.T, address string) *blobs.Store {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	s, err := postgres.Blobs(u)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.(*blobs.Store).CloseIdleConnections)
	return s.(*blobs.Store)
}

func put(t *testing.T, s blob.Store, data []byte) error {
	return s.Put(t.Context(), "a", bytes.NewReader(data), int64(len(data)))
}

// strict has defaults that no request may depend on.
const strict = "&default_transaction_isolation=serializable&bytea_output=escape&synchronous_commit=off&pool_max_conns=1"

func TestConformance(t *testing.T) {
	db := pgtest.New(t)
	t.Run("without tables", func(t *testing.T) { blobtest.Conformance(t, open(t, db.Writer+strict)) })
	if err := put(t, open(t, db.Writer+"&prefix=other"), nil); err != nil {
		t.Fatal(err)
	}
	t.Run("beside another job", func(t *testing.T) { blobtest.Conformance(t, open(t, db.Writer+"&prefix=o'ther")) })
	if got := db.Value("SELECT prefix FROM flyball_blobs"); got != "other" {
		t.Errorf("left are the prefixes %q", got)
	}
}

func TestWritesRequireObjects(t *testing.T) {
	db := pgtest.New(t)
	s, large := open(t, db.Writer), make([]byte, 3<<20)
	wantLost := func(err error) {
		t.Helper()
		if !errors.Is(err, blob.ErrLost) {
			t.Errorf("got the error %v, want ErrLost", err)
		}
	}
	wantLost(put(t, s.Given([]string{"a"}, 0), nil)) // there is no table yet
	if err := errors.Join(put(t, s, large), s.Given([]string{"a"}, 0).Delete(t.Context(), nil)); err != nil {
		t.Fatal(err)
	}
	lacking := s.Given([]string{"a", "b"}, 0)
	wantLost(put(t, lacking, nil))
	wantLost(lacking.Delete(t.Context(), []string{"a"}))
	wantLost(lacking.Delete(t.Context(), nil))
	server, err := s.Server(t.Context())
	if err = errors.Join(err, put(t, s.Given([]string{"a"}, server.Started), large)); err != nil {
		t.Fatal(err)
	}
	if err := put(t, s.Given([]string{"a"}, server.Started-1), nil); !errors.Is(err, blob.ErrReplaced) {
		t.Errorf("got the error %v, want ErrReplaced", err)
	}
	if got := db.Value("SELECT sum(length(data)) FROM flyball_blobs"); got != "3145728" {
		t.Errorf("the refused writes have left %s bytes", got)
	}
}

func TestRangesOfParts(t *testing.T) {
	const part = 1 << 20
	s := open(t, pgtest.New(t).Writer)
	for _, size := range []int64{2*part + 5, part, 0} { // each replaces a longer one
		data := make([]byte, size)
		rand.NewChaCha8([32]byte{byte(size)}).Read(data)
		if err := put(t, s, data); err != nil {
			t.Fatal(err)
		}
		for _, offset := range []int64{0, part - 1, part, 2*part + 1, 1 << 40} {
			for _, n := range []int64{-1, 0, 2, part + 2} {
				want := data[min(offset, size):]
				if n >= 0 {
					want = want[:min(n, int64(len(want)))]
				}
				r, err := s.Get(t.Context(), "a", offset, n)
				if err != nil {
					t.Fatal(err)
				}
				if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%d bytes from %d of %d: got %d, %v", n, offset, size, len(got), err)
				}
				r.Close()
			}
		}
	}
}

// TestOneSwapWins also lets all rivals create the tables at once.
func TestOneSwapWins(t *testing.T) {
	s := open(t, pgtest.New(t).Writer+strict)
	for round := range 5 {
		old, err := s.ReadLease(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		var winners atomic.Int64
		for i := range 4 {
			all.Go(func() {
				if swapped, err := s.SwapLease(t.Context(), old, fmt.Sprint(round, i)); err != nil {
					t.Error(err)
				} else if swapped {
					winners.Add(1)
				}
			})
		}
		all.Wait()
		if winners.Load() != 1 {
			t.Errorf("round %d has %d winners", round, winners.Load())
		}
	}
}

// TestPrivileges follows the remedies for a role that may not create the tables, and for one that may not use them.
func TestPrivileges(t *testing.T) {
	db := pgtest.New(t, "REVOKE CREATE ON SCHEMA public FROM PUBLIC")
	web, _ := db.User()
	db.Exec("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC, " + web)
	for range 2 {
		_, address := db.User()
		s := open(t, address+"?password="+pgtest.Password)
		err := put(t, s, nil)
		_, remedy, ok := strings.Cut(fmt.Sprint(err), " run: ")
		if !ok || !operator.IsPermanent(err) {
			t.Fatalf("got %v, want a remedy", err)
		}
		db.Exec(remedy)
		if _, err := s.SwapLease(t.Context(), "", "x"); err != nil || put(t, s, nil) != nil {
			t.Errorf("after the remedy: %v", err)
		}
	}
	for _, table := range []string{"flyball_blobs", "flyball_leases"} {
		const hasAny = "SELECT has_table_privilege($1, $2, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE')"
		if db.Value(hasAny, web, table) != "f" {
			t.Errorf("%s is open to another role", table)
		}
	}
}

func TestRowSecurity(t *testing.T) {
	db := pgtest.New(t)
	s := open(t, db.Writer)
	if err := put(t, s, nil); err != nil {
		t.Fatal(err)
	}
	db.Exec("ALTER TABLE flyball_blobs ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
	err := put(t, s, nil)
	_, remedy, ok := strings.Cut(fmt.Sprint(err), " run: ")
	if !ok {
		t.Fatalf("got %v, want a remedy", err)
	}
	db.Exec(remedy)
	if err := put(t, s, nil); err != nil {
		t.Errorf("after the remedy: %v", err)
	}
}

func TestAudit(t *testing.T) {
	db := pgtest.New(t)
	s := open(t, db.Writer)
	if err := put(t, s, nil); err != nil {
		t.Fatal(err)
	}
	db.Exec("GRANT SELECT ON flyball_blobs TO PUBLIC")
	warning, err := s.Audit(t.Context())
	_, remedy, ok := strings.Cut(warning, " run: ")
	if !ok {
		t.Fatalf("got %q, %v, want a remedy", warning, err)
	}
	db.Exec(remedy)
	if warning, err := s.Audit(t.Context()); warning != "" || err != nil {
		t.Errorf("after the remedy: %q, %v", warning, err)
	}
}

func TestBehindPooler(t *testing.T) {
	db := pgtest.New(t, "CREATE SCHEMA app")
	blobtest.Conformance(t, open(t, pgserver.StartPooler(t, db.Owner).URL+strict+"&search_path=app"))
	if got := db.Value("SELECT schemaname FROM pg_tables WHERE tablename = 'flyball_blobs'"); got != "app" {
		t.Errorf("the table is in the schema %q", got)
	}
}

// TestRotatedPassword has the password in a reference, and in a URL that is read again.
func TestRotatedPassword(t *testing.T) {
	db := pgtest.New(t)
	user, address := db.User()
	byURL := open(t, address)
	byURL.ReloadWith(func() (*url.URL, error) { return url.Parse(address + "?password=" + os.Getenv("SECRET")) })
	stores := []*blobs.Store{byURL, open(t, address+"?password_ref=env:SECRET")}
	try := func(password string, isWanted func(error) bool) {
		t.Helper()
		t.Setenv("SECRET", password)
		for i, s := range stores {
			s.CloseIdleConnections()
			if _, err := s.ReadLease(t.Context()); !isWanted(err) {
				t.Errorf("store %d with the password %s: %v", i, password, err)
			}
		}
	}
	isNil := func(err error) bool { return err == nil }
	try("wrong", operator.IsDenied)
	try(pgtest.Password, isNil)
	db.Exec("ALTER ROLE " + user + " PASSWORD 'new'")
	try(pgtest.Password, func(err error) bool { return operator.IsUnavailable(err) && !operator.IsPermanent(err) })
	try("new", isNil)
}
