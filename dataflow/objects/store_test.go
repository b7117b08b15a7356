package objects

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestDefaults connects to nothing.
func TestDefaults(t *testing.T) {
	const local, frankfurt = "http://localhost:9000", "https://s3.eu-central-1.amazonaws.com"
	all := map[string]string{
		"AWS_ENDPOINT_URL": "http://any", "AWS_ENDPOINT_URL_S3": "http://s3",
		"AWS_REGION": "r", "AWS_DEFAULT_REGION": "d",
		"AWS_CA_BUNDLE": "ca.pem",
	}
	own := Store{Endpoint: local, Region: "us-east-1", AccessKey: "mine", SecretKey: "@key", CA: "mine.pem"}
	for _, c := range []struct {
		env         map[string]string
		given, want Store
	}{
		{nil, Store{}, Store{Endpoint: local}},
		{all, own, own},
		{all, Store{}, Store{Endpoint: "http://s3", Region: "r", CA: "ca.pem"}},
		{
			map[string]string{"AWS_REGION": "r"},
			Store{Endpoint: frankfurt}, Store{Endpoint: frankfurt, Region: "eu-central-1"},
		},
		{nil, Store{Endpoint: frankfurt, Region: "us-east-1"}, Store{Endpoint: frankfurt, Region: "eu-central-1"}},
		{map[string]string{"AWS_DEFAULT_REGION": "d"}, Store{}, Store{Endpoint: local, Region: "d"}},
	} {
		if got := c.given.withDefaults(func(name string) string { return c.env[name] }); got != c.want {
			t.Errorf("%+v with %v: got %+v, want %+v", c.given, c.env, got, c.want)
		}
	}

	for want, env := range map[Store]map[string]string{
		{Endpoint: local, Region: "us-east-1"}: nil, {Endpoint: "http://s3", Region: "r"}: all,
	} {
		var got Store
		got.DefaultsFromEnv(func(name string) string { return env[name] })
		if got != want {
			t.Errorf("flags with %v: got %+v, want %+v", env, got, want)
		}
	}
}

// TestTemporaryCredentials gets credentials from MinIO, and passes them in the environment.
func TestTemporaryCredentials(t *testing.T) {
	_, endpoint, _ := strings.Cut(os.Getenv("OBJECT_STORES"), "minio=")
	endpoint, _, _ = strings.Cut(endpoint, " ")
	if endpoint == "" {
		t.Fatal("OBJECT_STORES names no store minio; `make servers` starts one")
	}
	b := newBucket(t, storeAt(endpoint))
	role, err := credentials.NewSTSAssumeRole(endpoint,
		credentials.STSAssumeRoleOptions{AccessKey: "flyball", SecretKey: "flyball-secret"})
	if err != nil {
		t.Fatal(err)
	}
	temporary, err := role.GetWithContext(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_S3": endpoint, "AWS_REGION": "", "AWS_DEFAULT_REGION": "", "AWS_CA_BUNDLE": "",
		"AWS_ACCESS_KEY_ID": temporary.AccessKeyID, "AWS_SECRET_ACCESS_KEY": temporary.SecretAccessKey,
		"AWS_SESSION_TOKEN": "",
	} {
		t.Setenv(name, value)
	}

	x, dir := newTrial(t, Bucket{Name: b.Name}), t.TempDir()
	err = (&sink{options: x.options}).Start(t.Context(), x.site())
	if !operator.IsPermanent(err) || !strings.Contains(fmt.Sprint(err), "(SessionToken)") {
		t.Errorf("without the token: got %v, want a permanent error that names it", err)
	}
	t.Setenv("AWS_SESSION_TOKEN", temporary.SessionToken)
	s, files := x.start(), versions(t, dir, 1)
	x.commit(s, x.persist(x.open(s), files...))
	wantVisible(t, b, dir, files)
}

func TestTimeBefore1970(t *testing.T) {
	for want, at := range map[string]time.Time{
		"-0.250000000": time.UnixMilli(-250), "-2.000000000": time.Unix(-2, 0), "1.500000000": time.UnixMilli(1500),
	} {
		if got := formatSeconds(at); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
