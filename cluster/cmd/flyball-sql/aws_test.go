package main

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// TestAssumedRole uses iam:aws for a sink, a source, checkpoints and a command. MinIO issues the role's keys, and
// verifies all signatures.
func TestAssumedRole(t *testing.T) {
	_, stores, ok := strings.Cut(os.Getenv("OBJECT_STORES"), "minio=http://")
	if !ok {
		t.Fatal("OBJECT_STORES has no MinIO; test/servers/with.sh runs a command with all servers")
	}
	u, host, bucket := newUser(t), strings.Fields(stores)[0], "role-"+strings.ToLower(rand.Text())
	client, err := minio.New(host, &minio.Options{Creds: credentials.NewStaticV4("flyball", "flyball-secret", "")})
	must(t, err)
	must(t, client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}))
	defer client.RemoveBucketWithOptions(t.Context(), bucket, minio.RemoveBucketOptions{ForceDelete: true})

	store := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: host})
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" && r.Header.Get("X-Amz-Security-Token") == "" {
			t.Errorf("%s %s lacks the keys of the role", r.Method, r.URL)
		}
		store.ServeHTTP(w, r)
	}))
	defer gateway.Close()
	u.isolateAWS(gateway.URL)

	table := `WITH (connector = 'objects', path = 's3://` + bucket + `/rows/', format = 'json', access_key = 'iam:aws')`
	u.write("write.sql", `CREATE TABLE t `+table+` AS SELECT 42 AS n`)
	u.write("read.sql", `CREATE TABLE t (n int) `+table+`; TABLE t`)
	copies := fmt.Sprintf(" -copies-url 's3://%s/state?role=iam:aws'", bucket)
	const config = "[default]\nrole_arn = arn:aws:iam::1:role/flow\nsource_profile = base\n" +
		"[profile base]\naws_access_key_id = flyball\naws_secret_access_key = "

	u.write("config", config+"wrong")
	u.run(1, "run write.sql", "iam:aws", "AssumeRole", "cannot log in")
	u.write("config", config+"flyball-secret")
	u.run(0, "run write.sql -state state"+copies)
	u.run(0, "run write.sql -state other"+copies) // it resumes from the bucket, and writes nothing
	u.run(0, "checkpoints list"+copies)
	if out := u.run(0, "run read.sql"); strings.Count(out, "n=42") != 1 {
		t.Errorf("want one row in\n%s", out)
	}
}

// isolateAWS leaves AWS's libraries one endpoint, and the file config in the user's directory.
func (u *user) isolateAWS(endpoint string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			u.t.Setenv(name, "")
		}
	}
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1",
		"AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_STS": endpoint,
		"AWS_CONFIG_FILE": filepath.Join(u.dir, "config"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(u.dir, "none"),
	} {
		u.t.Setenv(name, value)
	}
}
