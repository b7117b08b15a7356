package link

import (
	"reflect"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var scheme = Scheme{Name: "amqp", Port: "5672", TLSPort: "5671"}

func TestString(t *testing.T) {
	for _, c := range []struct{ url, ca, want string }{
		{"amqp://host", "", "host:5672"},
		{"amqps://host/", "", "host:5671"},
		{"amqp://host", "ca.pem", "host:5671"},
		{"amqp://user@[::1]:7/a%40b", "", "[::1]:7/a@b"},
		{"amqp://host/%2F", "", "host:5672/"},
		{"amqp://user@a:1,b, [::1]:3,[::2]/shop", "", "a:1,b:5672,[::1]:3,[::2]:5672/shop"},
	} {
		if got := (Server{Scheme: scheme, URL: c.url, CA: c.ca}).String(); got != c.want {
			t.Errorf("%s is at %s, want %s", c.url, got, c.want)
		}
	}
}

func TestURLAsSecret(t *testing.T) {
	t.Setenv("BROKER_URL", "amqps://user:hu%2Fsh,@host/shop")
	s := Server{Scheme: scheme, URL: "env:BROKER_URL"}
	got, err := s.resolve()
	want := place{addresses: []string{"host:5671"}, path: "shop", user: "user", password: "hu/sh,", isTLS: true}
	if err != nil || !reflect.DeepEqual(got, want) || s.String() != "env:BROKER_URL" {
		t.Errorf("got %+v at %v, and the error %v; want %+v", got, s, err, want)
	}
	s.URL = "env:NO_BROKER_URL"
	if _, err := s.resolve(); !operator.IsDenied(err) {
		t.Errorf("got the error %v for a missing variable, want a denial", err)
	}
}

func TestBadURLsAreRefusedAndNotShown(t *testing.T) {
	for _, url := range []string{
		"", "host:5672", "http://host", "amqp://", "amqp://a,", "amqp://user:hush@host", "amqp://:hush@host",
		"amqp://user:hush%@host", "amqp://user:1/hush@host", "amqp://user:1#hush@host", "amqp://host?password=hush",
		"amqp://a,user:hush@b", "amqp://a:hush,b", "amqp://a,amqp://user:hush@b", "amqp://a,amqp://b",
		"amqp+sentinel://a/main",
	} {
		s := Server{Scheme: scheme, URL: url}
		if _, err := s.parse(url); err == nil {
			t.Fatalf("%q is accepted", url)
		}
		_, err := s.Resolve()
		if !operator.IsPermanent(err) || strings.Contains(err.Error()+s.String(), "hush") {
			t.Errorf("%q is shown as %v, with the error %v", url, s, err)
		}
	}
}

func TestSentinelURLs(t *testing.T) {
	redis := Scheme{Name: "redis", Port: "6379", TLSPort: "6379", SentinelPort: "26379"}
	for url, want := range map[string]string{
		"redis+sentinel://a,b:7/main/2": "a:26379,b:7/main/2",
		"rediss+sentinel://a/main":      "a:26379/main",
		"redis://a,b":                   "an invalid URL",
	} {
		if got := (Server{Scheme: redis, URL: url}).String(); got != want {
			t.Errorf("%s is at %s, want %s", url, got, want)
		}
	}
}
