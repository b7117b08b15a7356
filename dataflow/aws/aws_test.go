package aws

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// serviceURL is the address of serveKeys.
var serviceURL string

// TestMain hides the machine's settings from the SDK, and directs all its requests to serveKeys. With the argument
// print, the binary is a credential_process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "print" {
		fmt.Print(os.Getenv("PROCESS_OUTPUT"))
		return
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	service := httptest.NewServer(http.HandlerFunc(serveKeys))
	defer service.Close()
	serviceURL = service.URL
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	os.Setenv("AWS_MAX_ATTEMPTS", "1")
	for _, name := range []string{
		"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL_SSO", "AWS_ENDPOINT_URL_SSO_OIDC",
		"AWS_EC2_METADATA_SERVICE_ENDPOINT", "HTTP_PROXY", "HTTPS_PROXY",
	} {
		os.Setenv(name, serviceURL)
	}
	m.Run()
}

// keyLife is shorter than the life of a token.
const keyLife = 7 * time.Minute

// serveKeys imitates STS, SSO and the agent of a container. The ID of a key echoes the request.
func serveKeys(w http.ResponseWriter, r *http.Request) {
	expires := time.Now().Add(keyLife).UTC()
	switch action, token := r.FormValue("Action"), r.FormValue("WebIdentityToken"); {
	case token == "forged":
		http.Error(w, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>", http.StatusForbidden)
	case token == "away":
		w.WriteHeader(http.StatusServiceUnavailable)
	case action != "":
		fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId>
			<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration>
			</Credentials></%[1]sResult></%[1]sResponse>`,
			action, token+"-as-"+r.FormValue("RoleSessionName"), expires.Format(time.RFC3339))
	case r.URL.Path == "/federation/credentials":
		fmt.Fprintf(w, `{"roleCredentials":{"accessKeyId":%q,"secretAccessKey":"s","expiration":%d}}`,
			"sso-"+r.Header.Get("X-Amz-Sso_bearer_token"), expires.UnixMilli())
	case r.URL.Path == "/container":
		fmt.Fprintf(w, `{"AccessKeyId":%q,"SecretAccessKey":"s","Token":"t","Expiration":%q}`,
			"pod-"+r.Header.Get("Authorization"), expires.Format(time.RFC3339))
	default:
		http.NotFound(w, r)
	}
}

// A machine has variables, and files whose paths begin with ~/.
type machine map[string]string

// setUp makes the process a new one on the machine.
func (m machine) setUp(t *testing.T) (home string) {
	caches.Clear()
	home = t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(home, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(home, "credentials"))
	for name, value := range m {
		if path, isFile := strings.CutPrefix(name, "~/"); isFile {
			writeFile(t, filepath.Join(home, path), value)
		} else {
			t.Setenv(name, strings.Replace(value, "~", home, 1))
		}
	}
	return home
}

func writeFile(t *testing.T, path, content string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func profileWith(name, id string) string {
	return fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = s\n", name, id)
}

func webIdentity(token string) machine {
	return machine{"AWS_WEB_IDENTITY_TOKEN_FILE": "~/token", "AWS_ROLE_ARN": "role", "~/token": token}
}

func process(output string) machine {
	return machine{"~/config": "[default]\ncredential_process = " + os.Args[0] + " print", "PROCESS_OUTPUT": output}
}

func sso(expires string) machine {
	return machine{
		"~/config": "[default]\nsso_session = work\nsso_account_id = 1\nsso_role_name = r\n" +
			"[sso-session work]\nsso_region = eu-west-1\nsso_start_url = " + serviceURL,
		fmt.Sprintf("~/.aws/sso/cache/%x.json", sha1.Sum([]byte("work"))): `{"accessToken":"login","expiresAt":"` +
			expires + `T00:00:00Z"}`,
	}
}

var store = secret.Target{Service: secret.Objects}

func TestChain(t *testing.T) {
	const role = "[default]\nrole_arn = role\nsource_profile = base\n"
	for _, c := range []struct {
		argument string
		machine  machine
		want     string
	}{
		{"", machine{"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "s"}, "variable"},
		{"", machine{"~/credentials": profileWith("a", "file"), "AWS_PROFILE": "a"}, "file"},
		{":profile=b", machine{
			"~/credentials": profileWith("b", "named"), "AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "s",
		}, "named"},
		{"", machine{"~/credentials": profileWith("base", "b"), "~/config": role}, "-as-flyball"},
		{"", machine{"~/credentials": profileWith("base", "b"), "~/config": role + "role_session_name = me"}, "-as-me"},
		{"", webIdentity("jwt"), "jwt-as-flyball"},
		{"", process(`{"Version":1,"AccessKeyId":"process","SecretAccessKey":"s"}`), "process"},
		{"", sso("2999-01-01"), "sso-login"},
		{"", machine{
			"AWS_CONTAINER_CREDENTIALS_FULL_URI":     serviceURL + "/container",
			"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "~/token", "~/token": "jwt",
		}, "pod-jwt"},
	} {
		t.Run(c.want, func(t *testing.T) {
			c.machine.setUp(t)
			got, err := secret.Ref("iam:aws"+c.argument).Credential(t.Context(), store)
			if err != nil || got.ID != c.want || got.Secret != "s" {
				t.Errorf("got %+v and %v", got, err)
			}
		})
	}
}

func TestFailures(t *testing.T) {
	const keys = `{"Version":1,"AccessKeyId":"a","SecretAccessKey":"hunter2"`
	for _, c := range []struct {
		argument string
		machine  machine
		want     string
		isOutage bool
	}{
		{"", nil, "attach a role", false},
		{":europe", nil, "want iam:aws", false},
		{":profile=none", nil, "load the AWS configuration", false},
		{"", webIdentity("forged"), "AccessDenied", false},
		{"", webIdentity("away"), "503", true},
		{"", webIdentity("jwt"), "shows no region", false},
		{"", sso("2001-01-01"), "SSO token", false},
		{"", process(keys), "not the JSON", false},
		{"", process(keys + `,"Expiration":"soon"}`), "not the JSON", false},
		{"", process(keys + `,"Expiration":1}`), "not the JSON", false},
		{"", process(keys + `,"Expiration":"2001-01-01T00:00:00Z"}`), "have expired", false},
	} {
		t.Run(c.want, func(t *testing.T) {
			c.machine.setUp(t)
			target := secret.Target{Service: secret.Kafka, Address: "127.0.0.1:9098"}
			_, err := secret.Ref("iam:aws"+c.argument).Credential(t.Context(), target)
			if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") ||
				operator.IsUnavailable(err) != c.isOutage {
				t.Errorf("got %v, want an outage: %v", err, c.isOutage)
			}
		})
	}
}

// TestCommonEndpoint makes no request, which would go to AWS if the code were broken.
func TestCommonEndpoint(t *testing.T) {
	role := stscreds.AssumeRoleOptions{Client: sts.New(sts.Options{})}
	web := stscreds.WebIdentityRoleOptions{Client: sts.New(sts.Options{})}
	adjustRole(&role)
	adjustWebIdentity(&web)
	for _, client := range []any{role.Client, web.Client} {
		if got := client.(*sts.Client).Options().BaseEndpoint; got == nil || *got != serviceURL {
			t.Error("a client of the token service ignores AWS_ENDPOINT_URL")
		}
	}
}

// TestTokens signs tokens for some addresses, to which nothing connects.
func TestTokens(t *testing.T) {
	webIdentity("jwt").setUp(t)
	t.Setenv("AWS_REGION", "sa-east-1")
	const rds, msk = secret.Postgres, secret.Kafka
	for _, c := range []struct {
		service                   secret.Service
		argument, address, region string
	}{
		{rds, "", "us-east-1.cluster-c1.eu-west-1.rds.amazonaws.com:5432", "eu-west-1"},
		{rds, "", "db.c1.us-gov-west-1.rds.amazonaws.com:5432", "us-gov-west-1"},
		{rds, "", "db.c1.rds.cn-north-1.amazonaws.com.cn:5432", "cn-north-1"},
		{rds, "", "db.my-shop-1.example:5432", "sa-east-1"},
		{rds, ":ap-south-1", "db.c1.eu-west-1.rds.amazonaws.com:5432", "ap-south-1"},
		{msk, "", "b-1.shop.x.c2.kafka.eu-north-1.amazonaws.com:9098", "eu-north-1"},
		{msk, "", "boot-x.c1.kafka-serverless.us-east-2.amazonaws.com:9098", "us-east-2"},
	} {
		target := secret.Target{Service: c.service, Address: c.address, User: "app"}
		token, err := secret.Ref("iam:aws"+c.argument).Credential(t.Context(), target)
		if err != nil {
			t.Fatal(err)
		}
		text, start, scope := token.Secret, c.address+"?Action=connect&DBUser=app&", "/rds-db/"
		if c.service == msk {
			decoded, _ := base64.RawURLEncoding.DecodeString(text)
			text, scope = string(decoded), "/kafka-cluster/"
			start = "https://kafka." + c.region + ".amazonaws.com/?Action=kafka-cluster:Connect&"
		}
		text, _ = url.QueryUnescape(text)
		if !strings.HasPrefix(text, start) || !strings.Contains(text, "/"+c.region+scope) ||
			!strings.Contains(text, "X-Amz-Security-Token=t&") {
			t.Errorf("%s: got %s, want a token for %s", c.address, text, c.region)
		}
		if life := time.Until(token.Expires); life <= 0 || life > keyLife {
			t.Errorf("%s: the token expires in %v, and its keys in %v", c.address, life, keyLife)
		}
	}
}

// TestReplacedFile empties the file before it gets new keys, in a container that has a role, too.
func TestReplacedFile(t *testing.T) {
	home := machine{"AWS_CONTAINER_CREDENTIALS_FULL_URI": serviceURL + "/container"}.setUp(t)
	c := cacheOf(chain{})
	for _, step := range []struct{ content, want string }{
		{profileWith("default", "old"), "old"}, {"", "old"}, {profileWith("default", "new"), "new"},
	} {
		writeFile(t, filepath.Join(home, "credentials"), step.content)
		c.renewAt = time.Time{}
		r, _ := c.renewIfDue()
		<-r.done
		if c.id.AccessKeyID != step.want {
			t.Errorf("with %q: got the key %q and %v, want %q", step.content, c.id.AccessKeyID, c.err, step.want)
		}
	}
}
