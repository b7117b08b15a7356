package objects

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A roleStub gives out the keys of the test's stores, as the services of machines and of containers do.
type roleStub struct {
	url string

	mu       sync.Mutex
	status   int // of all answers, unless it is 0
	lifetime time.Duration
	given    int
}

func newRoleStub(t *testing.T) *roleStub {
	stub, mux := &roleStub{lifetime: time.Hour}, http.NewServeMux()
	handle := func(pattern, header, value string, body func() string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			stub.mu.Lock()
			defer stub.mu.Unlock()
			if r.Header.Get(header) != value {
				w.WriteHeader(http.StatusUnauthorized)
			} else if stub.status != 0 {
				w.WriteHeader(stub.status)
			} else {
				fmt.Fprint(w, body())
			}
		})
	}
	key := func() string {
		stub.given++
		b, _ := json.Marshal(map[string]any{
			"AccessKeyId": "flyball", "SecretAccessKey": "flyball-secret", "Expiration": time.Now().Add(stub.lifetime),
		})
		return string(b)
	}
	const roles, session = "GET /latest/meta-data/iam/security-credentials/", "X-aws-ec2-metadata-token"
	handle("PUT /latest/api/token", session+"-ttl-seconds", "60", func() string { return "session" })
	handle(roles+"{$}", session, "session", func() string { return "writer\n" })
	handle(roles+"writer", session, "session", key)
	handle("GET /pod", "Authorization", "pod token", key)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	stub.url = server.URL

	token := filepath.Join(t.TempDir(), "token")
	replaceFile(t, token, "pod token\n")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL+"/pod")
	t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token)
	return stub
}

// set changes the answers, and returns the number of keys that were given since the last call.
func (s *roleStub) set(status int, lifetime time.Duration) (given int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	given, s.status, s.lifetime, s.given = s.given, status, lifetime, 0
	return given
}

func withRole(b Bucket, role string) Bucket {
	b.Store.AccessKey, b.Store.SecretKey = role, ""
	return b
}

func TestRoles(t *testing.T) {
	stub := newRoleStub(t)
	onStores(t, func(t *testing.T, b Bucket) {
		for _, role := range []string{MachineRole, ContainerRole} {
			x := newRecordTrial(t, withRole(b, role), 1, Prefix(role))
			x.add(0, 1)
			x.complete(running)
			// The check of the start gets a key, and the run another one for all its requests.
			if objects, keys := len(contentsOf(t, b, role)), stub.set(0, time.Hour); objects != 1 || keys != 2 {
				t.Errorf("%s: %d objects were written with %d keys, want 1 and 2", role, objects, keys)
			}
		}

		u, _ := url.Parse(fmt.Sprintf("s3://%s/state?role=machine&endpoint=%s", b.Name, b.Store.Endpoint))
		store, err := openBlobs(u, variables{"AWS_EC2_METADATA_SERVICE_ENDPOINT": stub.url}.get)
		if err == nil {
			defer store.client.http.CloseIdleConnections()
			err = putText(t.Context(), store, "a")
		}
		if keys := stub.set(0, time.Hour); err != nil || keys != 1 {
			t.Errorf("checkpoints: got %v after %d keys", err, keys)
		}
	})
}

// TestRoleIsExplicit has the variables of roles set, and does not ask for one.
func TestRoleIsExplicit(t *testing.T) {
	stub := newRoleStub(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	onStores(t, func(t *testing.T, b Bucket) {
		_, err := startSession(t.Context(), newTrial(t, b).site(), options{bucket: withRole(b, "")})
		if keys := stub.set(0, time.Hour); !operator.IsPermanent(err) || keys > 0 {
			t.Errorf("got %v after %d keys, want the refusal of an anonymous request", err, keys)
		}
	})
}

func TestRoleMistakes(t *testing.T) {
	stub := newRoleStub(t)
	stub.set(http.StatusNotFound, 0)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "")
	onStores(t, func(t *testing.T, b Bucket) {
		for role, want := range map[string]string{
			MachineRole:   "that a role is attached",
			ContainerRole: "needs the variable AWS_CONTAINER_CREDENTIALS_FULL_URI",
			"role:admin":  "is not a role",
		} {
			_, err := startSession(t.Context(), newTrial(t, b).site(), options{bucket: withRole(b, role)})
			if !operator.IsPermanent(err) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", role, err, want)
			}
		}
	})
}

// TestRoleServiceAway lets the key expire while its service fails. Requests wait, and go on with the next key.
func TestRoleServiceAway(t *testing.T) {
	stub := newRoleStub(t)
	onStores(t, func(t *testing.T, b Bucket) {
		stub.set(0, -time.Minute)
		x := newTrial(t, b)
		s, err := startSession(t.Context(), x.site(), options{bucket: withRole(b, MachineRole)})
		if !operator.IsUnavailable(err) {
			t.Fatalf("with a key that has expired: got %v", err)
		}
		stub.set(http.StatusServiceUnavailable, 0)
		ended := make(chan error)
		go func() { ended <- s.remove(context.Background(), b.Name, []string{"a"}) }()
		if what := <-x.waits; !strings.Contains(what, MachineRole) {
			t.Errorf("the step waits for %q, want the role", what)
		}
		stub.set(0, time.Hour)
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// TestRoleExpiresEarly has a store that refuses a key before its time, as it does if the machine's clock is behind.
func TestRoleExpiresEarly(t *testing.T) {
	newRoleStub(t)
	onStores(t, func(t *testing.T, b Bucket) {
		var hasFailed atomic.Bool
		near := behindGateway(t, b, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if isPut(r) && !hasFailed.Swap(true) {
				answer(http.StatusBadRequest, "ExpiredToken")(w, r, store)
				return
			}
			store.ServeHTTP(w, r)
		})
		x := newRecordTrial(t, withRole(near, ContainerRole), 1)
		x.add(0, 1)
		x.complete(running)
		x.want(0, "1")
	})
}
