package http_test

import (
	"context"
	"fmt"
	"io"
	nethttp "net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/http"
)

type Stock struct {
	Article string
	Count   int
}

// postStock posts two records in order.
func postStock(to http.Endpoint, opts ...http.PostOption) {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		stock := dataflowtest.FromSlice(g, "stock", []Stock{{"nut 1/4", 7}, {"bolt", 0}})
		http.PostJSON(stock, "shop", to, func(Stock) string { return "" }, opts...)
	})
}

// newShop returns a server that prints each request, and answers with the result of a function.
func newShop(answer func(body string) (status int, text string)) *httptest.Server {
	return httptest.NewServer(nethttp.HandlerFunc(func(w nethttp.ResponseWriter, q *nethttp.Request) {
		body, _ := io.ReadAll(q.Body)
		fmt.Println(strings.TrimSpace(fmt.Sprint(q.Method, " ", q.URL, " ", string(body))))
		status, text := answer(string(body))
		w.WriteHeader(status)
		io.WriteString(w, text)
	}))
}

func takeAll(string) (int, string) { return 200, "" }

func ExampleRoute() {
	shop := newShop(takeAll)
	defer shop.Close()
	postStock(http.Endpoint{URL: shop.URL + "/articles"}, http.Route(func(s Stock) http.Target {
		if s.Count == 0 {
			return http.Target{Method: "DELETE", Path: []string{s.Article}}
		}
		return http.Target{Method: "PUT", Path: []string{s.Article}}
	}))
	// Output:
	// PUT /articles/nut%201%2F4 {"Article":"nut 1/4","Count":7}
	// DELETE /articles/bolt
}

func ExampleBatchLines() {
	shop := newShop(takeAll)
	defer shop.Close()
	postStock(http.Endpoint{URL: shop.URL}, http.BatchLines(100), http.RateLimit(600, time.Minute))
	// Output:
	// POST / {"Article":"nut 1/4","Count":7}
	// {"Article":"bolt","Count":0}
}

// This receiver reports a failure in the body of a 200.
func ExampleJudge() {
	shop := newShop(func(body string) (int, string) { return 200, fmt.Sprint("ok=", strings.Contains(body, "nut")) })
	defer shop.Close()
	postStock(http.Endpoint{URL: shop.URL}, http.Judge(func(a http.Answer) http.Verdict {
		if string(a.Body) == "ok=false" {
			return http.Refused
		}
		return http.ByStatus
	}), http.DeadLetterFunc(func(_ context.Context, l http.DeadLetter) error {
		_, err := fmt.Println("refused:", string(l.Record))
		return err
	}))
	// Output:
	// POST / {"Article":"nut 1/4","Count":7}
	// POST / {"Article":"bolt","Count":0}
	// refused: {"Article":"bolt","Count":0}
}

// This receiver has the nut already, and does not want the bolt.
func ExampleDeadLetters() {
	shop := newShop(func(body string) (int, string) {
		if strings.Contains(body, "nut") {
			return 409, "known"
		}
		return 422, "no count"
	})
	defer shop.Close()
	dir, _ := os.MkdirTemp("", "letters")
	defer os.RemoveAll(dir)
	postStock(http.Endpoint{URL: shop.URL}, http.AcceptOn(409), http.DeadLetters(dir))
	letters, _ := os.ReadDir(dir)
	fmt.Println(len(letters), "dead letter")
	// Output:
	// POST / {"Article":"nut 1/4","Count":7}
	// POST / {"Article":"bolt","Count":0}
	// 1 dead letter
}

func ExampleEndpoint_oauth() {
	server := httptest.NewServer(nethttp.HandlerFunc(func(w nethttp.ResponseWriter, q *nethttp.Request) {
		if q.URL.Path == "/token" {
			fmt.Println("a token for", q.FormValue("scope"), "at", q.FormValue("audience"))
			io.WriteString(w, `{"access_token": "abc", "expires_in": 3600}`)
		} else {
			fmt.Println(q.Header.Get("Authorization"))
		}
	}))
	defer server.Close()
	os.Setenv("SHOP_SECRET", "swordfish")
	postStock(http.Endpoint{
		URL: server.URL, TokenURL: server.URL + "/token", ClientID: "stock", ClientSecret: "env:SHOP_SECRET",
		Scopes: "articles.write", TokenParams: "audience=shop",
	})
	// Output:
	// a token for articles.write at shop
	// Bearer abc
	// Bearer abc
}
