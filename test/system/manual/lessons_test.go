//go:build system && linux

package manual

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestLessons follows the pages that need no server.
func TestLessons(t *testing.T) {
	t.Parallel()
	for page, blocks := range lessons(t, false) {
		t.Run(page, func(t *testing.T) {
			if !strings.HasPrefix(page, "start/") {
				long.Sample(t, 5)
			}
			t.Parallel()
			reader{}.play(t, blocks)
		})
	}
}
