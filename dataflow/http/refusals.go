package http

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
)

// Refusals with one status are a trouble when there are minRefused of them over minSpell, and they are a quarter of the
// requests. So a stray client or a short overload is none. The trouble ends calmTime after requests pass again.
const (
	minRefused = 5
	minSpell   = 5 * time.Second
	calmTime   = 10 * time.Second
	// maxSpell is the number of requests at which the counts of a spell are halved, so that recent ones weigh most.
	maxSpell = 200
)

// refusals turns lasting refusals into troubles, because few senders show their answers to anyone.
type refusals struct {
	mu     sync.Mutex
	spells map[int]*spell // by status
}

// A spell counts the requests since the first refusal with some status.
type spell struct {
	began, latest     time.Time // of its refusals
	refused, accepted int
	isCalm            bool // a request has passed since the latest refusal
}

// noteRefused counts a refusal.
func (r *reader) noteRefused(e *rejection) {
	x, now := &r.refusals, time.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.spells == nil {
		x.spells = map[int]*spell{}
	}
	s := x.spells[e.status]
	if s == nil || s.isCalm && now.Sub(s.latest) >= calmTime || now.Sub(s.latest) >= trouble.Linger {
		s = &spell{began: now}
		x.spells[e.status] = s
	}
	s.refused++
	s.latest, s.isCalm = now, false
	if s.refused+s.accepted >= maxSpell {
		s.refused, s.accepted = s.refused/2, s.accepted/2
	}
	if s.refused >= minRefused && now.Sub(s.began) >= minSpell {
		what := fmt.Sprintf("requests keep getting %s: %.200s", statusText(e.status), e.reason)
		r.troubles.Renew(r.source.site, e.status, what, adviseOn(e.status))
	}
}

// noteAccepted counts a request that has passed.
func (r *reader) noteAccepted() {
	x := &r.refusals
	x.mu.Lock()
	defer x.mu.Unlock()
	for status, s := range x.spells {
		if !s.isCalm {
			s.isCalm = true
			r.troubles.EndAfter(calmTime, status)
		}
		s.accepted++
		if s.accepted > 3*s.refused {
			delete(x.spells, status)
		}
	}
}

// adviseOn returns the remedy for requests that keep getting a status.
func adviseOn(status int) string {
	const resend = "; then have the refused requests sent again"
	switch status {
	case http.StatusUnauthorized:
		return "give the sender and the source the same token or signing secret, and check the sender's clock" + resend
	case http.StatusBadRequest:
		return "make the sender's bodies fit the source's format and fields, or change these" + resend
	case http.StatusRequestEntityTooLarge:
		return "raise the limit that the answer names, or have the sender make smaller requests" + resend
	case http.StatusUnprocessableEntity:
		return "have the sender give each event its own ID" + resend
	case http.StatusRequestTimeout:
		return "a faster connection to the sender, smaller requests, or a longer timeout of the source"
	case http.StatusTooManyRequests:
		return "faster commits, fewer requests at a time, or more room for pending requests in the source"
	case http.StatusInternalServerError:
		return "correct the function whose error is in the log" + resend
	case http.StatusServiceUnavailable:
		return "remove the cause that the answer names; senders repeat these requests"
	}
	return "change the sender as the answer says" + resend
}
