package main

import (
	"crypto/subtle"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/flyball-stream/flyball/cluster"
)

// routes returns the handler of the service. Without a password it has no pages for the user admin.
func routes(db *pgxpool.Pool, job *cluster.Job, password string) http.Handler {
	s, mux := service{db, job}, http.NewServeMux()
	mux.HandleFunc("POST /usage/{customer}", s.addUsage)
	mux.HandleFunc("GET /usage/{customer}", s.getUsage)
	mux.Handle("GET /metrics", promhttp.Handler())
	if password != "" {
		mux.Handle("/admin/flows/", login(password, job.Handler()))
		mux.Handle("GET /admin/status", login(password, http.HandlerFunc(s.getStatus)))
	}
	return mux
}

// A service answers from the database, so it does not matter which replica leads, or whether any does.
type service struct {
	db  *pgxpool.Pool
	job *cluster.Job
}

// addUsage inserts an event. A request that is repeated with its Idempotency-Key counts once.
func (s service) addUsage(w http.ResponseWriter, req *http.Request) {
	units, err := strconv.ParseInt(req.FormValue("units"), 10, 32)
	if err != nil || units <= 0 {
		http.Error(w, "set units to a positive number", http.StatusBadRequest)
		return
	}
	_, err = s.db.Exec(req.Context(), `INSERT INTO events (customer, units, idempotency_key)
		VALUES ($1, $2, nullif($3, '')) ON CONFLICT DO NOTHING`,
		req.PathValue("customer"), units, req.Header.Get("Idempotency-Key"))
	if err != nil {
		writeError(w, err)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// getUsage returns the total of this month, and how current it is. The time is missing until the flow's first result.
func (s service) getUsage(w http.ResponseWriter, req *http.Request) {
	answer := struct {
		Usage
		AsOf time.Time `json:"as_of,omitzero"`
	}{AsOf: s.job.Status().AsOf}
	p := periodOf(req.PathValue("customer"), time.Now())
	err := s.db.QueryRow(req.Context(), `SELECT coalesce(t.used, 0), coalesce(t.quota, p.quota)
		FROM customers c JOIN plans p ON p.name = c.plan LEFT JOIN totals t ON t.customer = c.name AND t.month = $2
		WHERE c.name = $1`, p.Customer, p.Month).Scan(&answer.Used, &answer.Quota)
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, answer)
}

func (s service) getStatus(w http.ResponseWriter, _ *http.Request) { writeJSON(w, s.job.Status()) }

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // the client has gone
}

// writeError answers with the status for an error of the database.
func writeError(w http.ResponseWriter, err error) {
	const foreignKeyViolation = "23503"
	e, ok := errors.AsType[*pgconn.PgError](err)
	if errors.Is(err, pgx.ErrNoRows) || ok && e.Code == foreignKeyViolation {
		http.Error(w, "no such customer", http.StatusNotFound)
		return
	}
	slog.Error("a query has failed", "err", err)
	http.Error(w, "try again later", http.StatusServiceUnavailable)
}

// login passes on the requests of the user admin.
func login(password string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		user, given, _ := req.BasicAuth()
		if user != "admin" || subtle.ConstantTimeCompare([]byte(given), []byte(password)) != 1 {
			w.Header().Set("WWW-Authenticate", `Basic realm="service"`)
			http.Error(w, "log in as admin", http.StatusUnauthorized)
			return
		}
		h.ServeHTTP(w, req)
	})
}
