package redact

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func TestArgument(t *testing.T) {
	for in, want := range map[string]string{
		"db=postgres://app:hunter2@db/shop":            "db=postgres://app:xxxxx@db/shop",
		"db=redis://:hunter2@[::1]:6379/0":             "db=redis://:xxxxx@[::1]:6379/0",
		"db=amqp://me@example.com:a/b#c @\"d@host":     "db=amqp://me@example.com:xxxxx@host",
		"to=nats://a:one@h1,nats://h2,nats://b:two@h3": "to=nats://a:xxxxx@h1,nats://h2,nats://b:xxxxx@h3",
		"db=jdbc:mysql://h/d?user=a&password=one&x=1":  "db=jdbc:mysql://h/d?user=a&password=xxxxx&x=1",
		"db=host=h password='a b' user=c":              "db=host=h password=xxxxx user=c",
		"db=Server=h;Pwd={a;b};Uid=c":                  "db=Server=h;Pwd=xxxxx;Uid=c",
		"db=Server=h;Pwd=a b&c;Uid=c":                  "db=Server=h;Pwd=xxxxx;Uid=c",
		"db=app:hunter2@tcp(h:3306)/shop":              "db=app:xxxxx@tcp(h:3306)/shop",
		"db=x://h?password=@dmin":                      "db=x://h?password=xxxxx",
		"db-password=hunter2":                          "db-password=xxxxx",

		"db-password=env:PASSWORD": "", "password=@file": "", "in=https://h:8443/@me?to=a@b": "", "in=s3://me@h/x": "",
		"in=http://[::1]:80/a@b": "", "mail=a:b@c": "", "ask-password=true": "",
		"db-password=iam:aws": "", "kafka-password=iam:aws:eu-west-1,profile=a": "",
		"db-password=iam:Hunter2!": "db-password=xxxxx",
	} {
		if want == "" {
			want = in
		}
		if got := Argument(in); got != want || Argument(got) != got || IsMasked(got) != (want != in) || IsMasked(in) {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	}
}

// TestText compares with package url, in a message and in JSON, which must stay valid.
func TestText(t *testing.T) {
	for _, password := range []string{"hunter2", "p@ss/w:rd?#", `"<\> &`, "пароль"} {
		u := &url.URL{Scheme: "postgres", User: url.UserPassword("app", password), Host: "db:5432", Path: "/shop"}
		message := func(u string) string { return "connect to \"" + u + "\": ask a@b; see http://h:80/" }
		b, _ := json.Marshal(message(u.String()))
		var decoded string
		err := json.Unmarshal([]byte(Text(string(b))), &decoded)
		if got, want := Text(message(u.String())), message(u.Redacted()); got != want || decoded != want {
			t.Errorf("got %s and %s (%v), want %s", got, decoded, err, want)
		}
	}
	invalid := strings.Replace("pg://app:one-two@db", "-", " ", 1)
	if _, err := url.Parse(invalid); err == nil || !strings.Contains(Text(err.Error()), `"pg://app:xxxxx@db"`) {
		t.Errorf("the password of %v is not masked", err)
	}
	b, _ := json.Marshal(`open "password=a"`)
	if got := Text(string(b)); !json.Valid([]byte(got)) || strings.Contains(got, "=a") {
		t.Errorf("got %s", got)
	}
}

func TestCommandLine(t *testing.T) {
	got := CommandLine(strings.Fields("p -token a --flyball.token=b -token env:T -db x://u:c@h -tokens 3"))
	want := strings.Fields("p -token xxxxx --flyball.token=xxxxx -token env:T -db x://u:xxxxx@h -tokens 3")
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestMessage(t *testing.T) {
	a := &nodev1.ListJobsResponse{Jobs: []*nodev1.Job{{
		Arguments: []string{"db=x://u:hunter 2@h"}, Reason: "open x://u:hunter2@h: no",
	}}}
	if got := Message(a).String(); strings.Contains(got, "hunter") || strings.Count(got, mask) != 2 {
		t.Errorf("got %s", got)
	}
	if strings.Contains(a.String(), mask) {
		t.Errorf("the original has changed: %v", a)
	}
	if Message((*nodev1.Job)(nil)) != nil {
		t.Error("nil has become a job")
	}
}

func TestScript(t *testing.T) {
	const script = "flyball.script=WITH (registry = 'http://h:8081',password='@file');\n" +
		"-- was pg://app:SECRET@db\nSELECT 'pg://app:SECRET@db' WHERE a.password=b.password;"
	got := Argument(script)
	if want := strings.ReplaceAll(script, "SECRET", mask); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
