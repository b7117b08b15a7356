package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// concurrency is the number of open calls of each subtask.
const concurrency = 32

// client keeps the connections of up to eight subtasks. The default one keeps only two connections.
var client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8 * concurrency}}

// rate asks the service for the risk of a suspect's card.
func (p Params) rate(ctx context.Context, s Suspect) (Alert, error) {
	url, err := p.Service, error(nil)
	if url == "" {
		if url, err = localService(); err != nil {
			return Alert{}, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s/risk/%d", url, s.Payment.Card), nil)
	if err != nil {
		return Alert{}, operator.Permanent(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return Alert{}, err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	switch {
	case err != nil:
		return Alert{}, err
	case resp.StatusCode == http.StatusNotFound:
		return Alert{}, operator.Permanent(fmt.Errorf("the service does not know card %d", s.Payment.Card))
	case resp.StatusCode != http.StatusOK:
		return Alert{}, fmt.Errorf("the service answers %s", resp.Status)
	}
	alert := Alert{Suspect: s}
	err = json.Unmarshal(body, &alert.Risk)
	return alert, err
}

// localService returns the URL of a service in this process. The first call starts it.
var localService = sync.OnceValues(func() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("start the service: %w; name another one with -service", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /risk/{card}", serveRisk)
	go http.Serve(l, mux)
	return "http://" + l.Addr().String(), nil
})

// serveRisk stands in for a bank's service. It takes 20 ms, and does not know one card in 50.
func serveRisk(w http.ResponseWriter, r *http.Request) {
	time.Sleep(20 * time.Millisecond)
	card, err := strconv.Atoi(r.PathValue("card"))
	if err != nil || card%50 == 0 {
		http.NotFound(w, r)
		return
	}
	fmt.Fprintln(w, card*61%100)
}
