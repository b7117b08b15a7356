//go:build system && linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
	"github.com/flyball-stream/flyball/test/kit/program"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A spec describes a child, which is the program with other names.
type spec struct{ Players, Teams, Args []string }

func TestMain(m *testing.M) {
	os.Exit(process.Main(m, func(s spec) (struct{}, bool) {
		players, teams, options.Args = s.Players, s.Teams, s.Args
		cluster.MainWith(options) // it exits
		return struct{}{}, false
	}))
}

// oddNames would break a page or a stream that took them for more than text. They are in the order of the page.
var oddNames = []string{
	"<img src=x onerror=alert(1)>", "b </td><script>alert(2)</script>", `c "double" 'single' \" &amp;`,
	"d\n\nevent: error\ndata: {}\n\n", `data: {"start":true,"changes":[],"commit":1}`, "e\r\n\r\u2028\x00",
	"f/../%2F?#ü🏆",
}

// TestPage compares all that the page shows in a browser with a tally, behind nginx and through restarts.
func TestPage(t *testing.T) {
	needBrowser(t)
	address := port.Reserve(t)
	url := startNginx(t, address)
	run := func(rate, dir string) *process.Process {
		return startPage(t, url, "-listen", address, "-rate", rate, "-parallelism", "3",
			"-state", filepath.Join(dir, "state"), "-out", filepath.Join(dir, "out"))
	}
	usualPlayers, usualTeams := players, teams
	defer func() { players, teams = usualPlayers, usualTeams }()
	players, teams = nil, oddNames
	for _, name := range oddNames {
		players = append(players, numbered(name, 70)...)
	}

	dir := t.TempDir()
	flow := run("2000", dir)
	defer func() {
		if flow.Signal(os.Kill) == nil {
			flow.End(t)
		}
	}()
	b := startBrowser(t, url)
	b.await("a leader to drop out", func() bool { return b.dropouts > 0 })
	for _, signal := range []os.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		b.outlast(flow, signal)
		flow = run("2000", dir)
		shown := b.commits
		b.await(fmt.Sprintf("commits after the signal %q", signal), func() bool { return b.commits >= shown+3 })
	}

	// A frozen flow closes no connection.
	for _, step := range []struct {
		signal os.Signal
		status string
	}{{syscall.SIGSTOP, "connecting"}, {syscall.SIGCONT, "live"}} {
		if err := flow.Signal(step.signal); err != nil {
			t.Fatal(err)
		}
		b.await("the status "+step.status, func() bool { return b.views[0].Status == step.status })
	}

	// A new flow has none of the rows. It plays one game, whose event is too small to fill a buffer of nginx.
	b.outlast(flow, syscall.SIGTERM)
	players, teams = usualPlayers, usualTeams
	b.tally, b.commit = newTally(), 0
	flow = run("0.0001", t.TempDir())
	b.await("the game of a new flow", func() bool { return b.tally.next == 1 })

	for tab := 1; tab <= 6; tab++ { // with the first, these are more than the browser has connections
		b.command("new tab")
		b.await(fmt.Sprint("tab ", tab), func() bool { return b.views[tab].Status == "live" })
	}
	b.await("the first tab to pause", func() bool { return b.views[0].Status == "paused" })
	b.command("first tab")
	b.await("the first tab to resume", func() bool { return b.views[0].Status == "live" })

	for _, route := range []string{"POST stop", "GET tables/player/p7", "GET watch/player", "GET metrics"} {
		method, path, _ := strings.Cut(route, " ")
		if got := statusOf(method, url+path); got != http.StatusNotFound && got != http.StatusMethodNotAllowed {
			t.Errorf("%s: got the status %d, want no such route", route, got)
		}
	}
}

// startPage starts the command page, and waits until it answers at a URL.
func startPage(t *testing.T, url string, flags ...string) *process.Process {
	t.Helper()
	p := process.Start(t, spec{players, teams, append([]string{"leaderboard", "page"}, flags...)}, 15*time.Minute)
	p.Await(t, "the page", func() bool { return p.Ended() || statusOf(http.MethodGet, url) == http.StatusOK })
	if p.Ended() {
		t.Fatalf("the program has ended:\n%s", p.Said())
	}
	return p
}

// statusOf returns the status of the answer to a request, or 0 if there is none.
func statusOf(method, url string) int {
	req, _ := http.NewRequest(method, url, nil) // the tests' URLs are valid
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	resp.Body.Close()
	return resp.StatusCode
}

// nginxConfig leaves all settings of the proxy at their defaults. The other lines keep nginx in its directory.
const nginxConfig = `daemon off; master_process off; pid nginx.pid; error_log stderr crit;
events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	server {
		listen %s;
		location /games/ { proxy_pass http://%s/; }
	}
}
`

// startNginx starts a proxy for a server that is away, and returns the URL of its root, which is below a prefix.
func startNginx(t *testing.T, server string) (url string) {
	t.Helper()
	dir, address := t.TempDir(), port.Reserve(t)
	config := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, nginxConfig, address, server), 0o644); err != nil {
		t.Fatal(err)
	}
	path, _ := exec.LookPath("nginx") // only root has its usual directory in PATH
	cmd := exec.CommandContext(t.Context(), cmp.Or(path, "/usr/sbin/nginx"), "-p", dir, "-c", config, "-e", "stderr")
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v; install nginx, such as Debian's package nginx", err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // it is killed
	}()
	t.Cleanup(func() { <-ended })

	url = "http://" + address + "/games/"
	err := wait.Until(ended, func() (bool, any) {
		status := statusOf(http.MethodGet, url)
		return status == http.StatusBadGateway, status
	})
	if err != nil {
		t.Fatalf("nginx has not started: %v", err)
	}
	return url
}

// A view is what a tab shows.
type view struct {
	Status, Commit string
	figures
}

// figures has the texts of the cells of the page's tables.
type figures struct{ Leaders, Teams [][]string }

// An event is a line that the browser prints. It has a view with its tab, or one of the other fields.
type event struct {
	Tab     int
	View    *view
	Answer  int // the status of a request for the stream
	Offense string
}

// A browser shows the page. Its methods judge its events in their order.
type browser struct {
	t      *testing.T
	input  io.Writer
	events chan event
	ended  chan struct{}

	views  map[int]view // the latest of each tab
	answer int          // the latest

	// The other fields are of the first tab.
	tally             *tally // of the games that it has shown last
	commit            int
	commits, dropouts int // how many it has shown
}

var chromium = cmp.Or(os.Getenv("CHROMIUM"), "chromium")

func webDir(t *testing.T) string { return filepath.Join(program.Root(t), "cluster", "console", "web") }

func needBrowser(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath(chromium); err != nil {
		t.Skipf("%v; install Chromium, or set CHROMIUM", err)
	}
	if _, err := os.Stat(filepath.Join(webDir(t), "node_modules", "@playwright")); err != nil {
		t.Skipf("%v; run make leaderboard", err)
	}
}

func startBrowser(t *testing.T, url string) *browser {
	t.Helper()
	path, _ := exec.LookPath(chromium) // needBrowser has found it
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(webDir(t), "tests", "leaderboard.ts"), url)
	cmd.Env, cmd.Stderr = append(os.Environ(), "CHROMIUM="+path), t.Output()
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, time.Minute
	input, _ := cmd.StdinPipe() // Start fails if these do
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	b := &browser{
		t: t, input: input, events: make(chan event, 1000), ended: make(chan struct{}),
		views: map[int]view{}, tally: newTally(),
	}
	go func() {
		defer close(b.ended)
		b.read(t.Context(), output)
		_ = cmd.Wait() // it is interrupted
	}()
	t.Cleanup(func() { <-b.ended })
	return b
}

func (b *browser) read(ctx context.Context, output io.Reader) {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		var e event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			e.Offense = fmt.Sprintf("the browser has printed %q", lines.Text())
		}
		select {
		case b.events <- e:
		case <-ctx.Done():
		}
	}
}

func (b *browser) command(line string) {
	b.t.Helper()
	if _, err := fmt.Fprintln(b.input, line); err != nil {
		b.t.Fatal(err)
	}
}

// await judges events until done returns true.
func (b *browser) await(goal string, done func() bool) {
	b.t.Helper()
	err := wait.Until(b.ended, func() (bool, any) {
		for !done() && len(b.events) > 0 {
			b.judge(<-b.events)
		}
		return done(), fmt.Sprintf("status %q, last answer %d", b.views[0].Status, b.answer)
	})
	if err != nil {
		b.t.Fatalf("wait for %s: %v", goal, err)
	}
}

// outlast ends a flow, and waits until the page has asked for it in vain, and says so.
func (b *browser) outlast(flow *process.Process, signal os.Signal) {
	b.t.Helper()
	if err := flow.Signal(signal); err != nil {
		b.t.Fatal(err)
	}
	flow.End(b.t)
	b.answer = 0
	b.await("a 502", func() bool { return b.answer == http.StatusBadGateway && b.views[0].Status == "connecting" })
}

func (b *browser) judge(e event) {
	b.t.Helper()
	switch {
	case e.Offense != "":
		b.t.Fatal(e.Offense)
	case e.View == nil:
		b.answer = e.Answer
		return
	}
	v := *e.View
	last, isKnown := b.views[e.Tab]
	b.views[e.Tab] = v
	isSame := v.Commit == last.Commit && reflect.DeepEqual(v.figures, last.figures)
	switch {
	case v.Status != "live" && isKnown && !isSame:
		b.t.Fatalf("the page has not kept its last complete copy:\ngot  %q\nwant %q", v, last)
	case v.Status == "live" && e.Tab == 0:
		b.judgeCommit(v, last)
	}
}

// judgeCommit requires that a view has the results of some first games, and of no fewer than the last one.
func (b *browser) judgeCommit(v, last view) {
	b.t.Helper()
	before := b.tally.next
	b.tally.until(func(y *tally) bool {
		if len(v.Leaders) == 0 {
			return true
		}
		// The figures take long, so they are compared only while the best player has the games that are shown.
		games, shown := y.players[v.Leaders[0][1]].Games, v.Leaders[0][2]
		return withCommas(games) == shown && reflect.DeepEqual(y.figures(), v.figures)
	})
	if !reflect.DeepEqual(b.tally.figures(), v.figures) {
		b.t.Fatalf("the page shows figures that no %d or more games have:\n%q", before, v)
	}

	commit, err := strconv.Atoi(v.Commit)
	if err != nil || commit < b.commit || commit == b.commit && b.tally.next > before {
		b.t.Fatalf("got commit %q with %d games, after commit %d with %d", v.Commit, b.tally.next, b.commit, before)
	}
	if commit > b.commit {
		b.commit, b.commits = commit, b.commits+1
	}
	for _, was := range last.Leaders {
		if !slices.ContainsFunc(v.Leaders, func(row []string) bool { return row[1] == was[1] }) {
			b.dropouts++
		}
	}
}

// figures returns what the page should show.
func (y *tally) figures() figures {
	f := figures{[][]string{}, [][]string{}}
	for i, l := range y.leaders() {
		f.Leaders = append(f.Leaders, cells(strconv.Itoa(i+1), l.Key, l.Value))
	}
	newest := map[string]int64{}
	for s := range y.hours {
		newest[s.team] = max(newest[s.team], s.start)
	}
	for _, team := range slices.Sorted(maps.Keys(newest)) {
		hour := time.Unix(newest[team], 0).UTC().Format("15:04")
		f.Teams = append(f.Teams, cells(hour, team, y.hours[slot{team, newest[team]}]))
	}
	return f
}

func cells(label, name string, s Score) []string {
	return []string{label, name, withCommas(s.Games), withCommas(s.Points)}
}

func withCommas(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
