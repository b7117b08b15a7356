package env

import (
	"fmt"
	"testing"
)

func TestUserLine(t *testing.T) {
	const (
		lock    = "sync.(*Mutex).Lock(...)\n\t/go/src/sync/mutex.go:46\n"
		user    = "main.(*score).Process(0x4711?, {0x1, 0x2})\n\t/home/a b/main.go:49 +0x4f\n"
		library = "example.com/db.(*Conn).Query(0x0)\n\texample.com/db@v1.0.0/conn.go:7 +0x1\n"
		verb    = module + "dataflow.Map[...].func1({0x0})\n\t/x/dataflow/map.go:3 +0x2\n"
		task    = module + "actors/internal/task.(*stage).callProcess(0x0)\n\t/x/chain.go:1 +0x3\n"
	)
	inlined := "main.init.Map[...].func2()\n\t" + moduleDir() + "dataflow/map.go:3\n"
	for frames, want := range map[string]string{
		lock + user + verb + task:           "main.go:49, in main.(*score).Process",
		lock + library + user + verb + task: "main.go:49, in main.(*score).Process",
		lock + library + verb + task:        "conn.go:7, in db.(*Conn).Query",
		lock + inlined + task + user:        "", // that step has only emitted the record
	} {
		g := ParseStack("goroutine 7 [sync.Mutex.Lock, 2 minutes] {job: a}:\n" + frames +
			"created by main.f in goroutine 1\n\tf.go:1")
		if got := fmt.Sprint(g.ID, " ", g.Parent, " ", g.State, " ", g.UserLine()); got != "7 1 sync.Mutex.Lock "+want {
			t.Errorf("got %q, want %q for\n%s", got, want, frames)
		}
	}
}
