//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// TestStandby also runs another script on the same store, which must not wait for the first.
func TestStandby(t *testing.T) {
	t.Parallel()
	s, url := newShop(t), pgserver.Database(t)
	flags := fmt.Sprintf(" -standby -copies-url '%s'", url)
	first := s.start("run shop.sql" + flags)
	first.awaitRows("totals", s.totals()...)
	second := s.start("run shop.sql" + flags)
	second.await(func() string {
		if !strings.Contains(second.said(), "standing by") {
			return "it does not stand by"
		}
		return ""
	})

	s.write("n.csv", "n\n2\n")
	s.write("other.sql", "CREATE TABLE t (n int) WITH (connector = 'file', path = 'n.csv'); SELECT n + 40 AS x FROM t;")
	s.run(0, "run other.sql"+flags, "x=42\n")

	first.stop()
	s.trade()
	second.awaitRows("totals", s.totals()...)
	second.stop()
	s.run(0, fmt.Sprintf("checkpoints list -job shop -copies-url '%s'", url))
}
