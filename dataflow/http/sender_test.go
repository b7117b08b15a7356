package http_test

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/http"
)

// An exchange is a request, and the answer that it must get.
type exchange struct {
	method, query, body string
	header              []string
	status              int
	answer              string // a part of the headers and the body
}

func TestSenders(t *testing.T) {
	const page = "<script>a+b</script>"
	now := time.Now().Unix()
	stripe := func(body string, at int64, keys ...string) exchange {
		value := fmt.Sprint("t=", at)
		for _, key := range keys {
			value += fmt.Sprintf(",v1=%x", hmacOf(key, fmt.Sprint(at, ".", body)))
		}
		return exchange{body: body, header: []string{"Stripe-Signature", value}}
	}
	slack := func(body string, at int64, key string) exchange {
		return exchange{body: body, header: []string{
			"X-Slack-Request-Timestamp", fmt.Sprint(at), "Content-Type", "application/x-www-form-urlencoded",
			"X-Slack-Signature", fmt.Sprintf("v0=%x", hmacOf(key, fmt.Sprint("v0:", at, ":", body))),
		}}
	}
	gets := func(x exchange, status int, answer string) exchange { x.status, x.answer = status, answer; return x }
	with := func(body string, header ...string) exchange { return exchange{body: body, header: header} }
	basic := func(pair string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(pair)) }
	keys, echo := secretFile(t, "old\nnew\n"), "text/plain; charset=utf-8] X-Content-Type-Options:[nosniff]] "+page
	challenge := `{"type":"url_verification","challenge":"` + page + `"}`
	subscribe := "?hub.mode=subscribe&hub.challenge=" + url.QueryEscape(page) + "&hub.verify_token="

	for name, c := range map[string]struct {
		l         http.Listener
		sender    http.Sender
		n         int
		exchanges []exchange
	}{
		"Stripe": {http.Listener{Secret: keys}, http.Stripe(), 2, []exchange{
			gets(stripe(`{"id":"a","N":1}`, now, "old"), 202, ""),
			gets(stripe(`{"id":"a","N":-1}`, now, "new"), 202, ""),
			gets(stripe(`{"id":"b","N":2}`, now, "other", "new"), 202, ""),
			gets(stripe(`{}`, now, "other"), 401, "valid signature"), gets(stripe(`{}`, now), 401, ""),
			gets(stripe(`{}`, now-3600, "new"), 401, "MaxAge"), gets(stripe(`{}`, now+3600, "new"), 401, "MaxAge"),
			gets(with(`{}`), 401, ""),
		}},
		"Slack": {http.Listener{Secret: keys}, http.Slack(), 1, []exchange{
			gets(slack(challenge, now, "new"), 200, echo), gets(slack(challenge, now, "other"), 401, ""),
			gets(slack("ssl_check=1&token=x", now, "new"), 200, ""), gets(slack(`{}`, now-3600, "new"), 401, "MaxAge"),
			gets(slack(`{"event_id":"a","N":1}`, now, "old"), 200, ""),
			gets(slack(`{"event_id":"a","N":1}`, now-1, "new"), 200, ""),
		}},
		"Meta": {http.Listener{Secret: keys}, http.Meta(secretFile(t, "v")), 1, []exchange{
			{"GET", subscribe + "v", "", nil, 200, echo}, {"GET", subscribe, "", nil, 403, "verify token"},
			gets(with(`{"N":1}`, "X-Hub-Signature-256", fmt.Sprintf("sha256=%x", hmacOf("new", `{"N":1}`))), 200, ""),
			gets(with(`{}`), 401, ""),
		}},
		"Graph": {http.Listener{Secret: keys}, http.MicrosoftGraph(), 1, []exchange{
			{"POST", "?validationToken=" + url.QueryEscape(page), `{"N":-1}`, nil, 200, echo},
			gets(with(`{"N":1,"value":[{"clientState":"old"},{"clientState":"new"}]}`), 202, ""),
			gets(with(`{"value":[{"clientState":"old"},{}]}`), 401, ""), gets(with(`{"value":[]}`), 401, ""),
		}},
		"CloudEvents": {http.Listener{}, http.CloudEvents("a.test"), 3, []exchange{
			{"OPTIONS", "", "", []string{"WebHook-Request-Origin", "a.test"}, 200, "Allowed-Origin:[a.test]"},
			{"OPTIONS", "", "", []string{"WebHook-Request-Origin", "b.test"}, 403, ""},
			{"OPTIONS", "", "", nil, 405, ""},
			gets(with(`{"N":1}`, "Ce-Id", "1", "Ce-Source", "/a"), 202, ""),
			gets(with(`{"N":-1,"id":"1","source":"/a"}`), 202, ""),
			gets(with(`{"N":2,"id":"1","source":"/b"}`), 202, ""), gets(with(`{"N":3}`), 202, ""),
		}},
		"GitLab": {http.Listener{Token: keys, TokenHeader: "X-Gitlab-Token", Status: 204}, http.Sender{}, 1, []exchange{
			gets(with(`{"N":1}`, "X-Gitlab-Token", "new"), 204, ""), gets(with(`{}`), 401, "X-Gitlab-Token"),
			gets(with(`{}`, "Authorization", "Bearer new"), 401, ""),
		}},
		"Basic": {http.Listener{Token: secretFile(t, "a:b"), User: "u"}, http.Sender{}, 1, []exchange{
			gets(with(`{"N":1}`, "Authorization", basic("u:a:b")), 202, ""), gets(with(`{}`), 401, "Basic realm"),
			gets(with(`{}`, "Authorization", basic("v:a:b")), 401, ""),
			gets(with(`{}`, "Authorization", basic("u:a")), 401, ""),
			gets(with(`{}`, "Authorization", basic("u:a:b"), "Sec-Fetch-Site", "cross-site"), 403, ""),
		}},
		"functions": {http.Listener{Status: 200}, http.Sender{
			Verify: func(q *http.Request, _ [][]byte, _ time.Duration) error {
				return map[bool]error{false: errors.New("no pass")}[q.Query.Has("pass")]
			},
			Accept: func(q *http.Request) http.Answer {
				return http.Answer{Header: map[string][]string{"content-type": {"application/json"}}, Body: q.Body}
			},
		}, 1, []exchange{
			{"POST", "?pass", `{"N":1}`, nil, 200, `[application/json] X-Content-Type-Options:[nosniff]] {"N":1}`},
			gets(with(`{}`), 401, "no pass"),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.l.MaxAge = 30 * time.Minute
			a, stop := listenTo(t, c.l, http.ReadJSON[event], http.From[event](c.sender))
			for _, x := range c.exchanges {
				got := ask(t, cmp.Or(x.method, "POST"), a+"/"+x.query, x.body, x.header...)
				got.Header.Del("Date")
				text := fmt.Sprintf("%v %s", got.Header, got.Body)
				if got.Status != x.status || !strings.Contains(text, x.answer) {
					t.Errorf("%+v: got %d %s", x, got.Status, text)
				}
			}
			wantNumbers(t, stop(), c.n)
		})
	}
}
