//go:build servers

package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/measure/jvm"
)

// TestMain runs trials if the test binary was started as Flyball's process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == serveArgument {
		main()
		return
	}
	m.Run()
}

// TestSameRows builds Flink's side and compares the numbers of rows of all queries. It needs Java and Maven.
func TestSameRows(t *testing.T) {
	s := survey{log: io.Discard}
	s.java = jvm.Project{Source: "java", Options: "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
	s.trial = trial{Parallelism: 1, Seed: 1, Texts: "shared", Backend: "hashmap"}
	if err := s.java.Build(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer s.java.Remove()
	sides, err := s.start(t.Context())
	defer sides[flink].stop()
	defer sides[flyball].stop()
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range append([]string{generator}, strings.Split(allQueries, ",")...) {
		order := s.trial
		order.Query = q
		if err := sameRows(sides, order, 20_000); err != nil {
			t.Errorf("%s: %v", q, err)
		}
	}
}
