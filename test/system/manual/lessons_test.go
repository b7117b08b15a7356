//go:build system && linux

package manual

import "testing"

// TestLessons follows the pages that need no server.
func TestLessons(t *testing.T) {
	t.Parallel()
	for page, blocks := range lessons(t, false) {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			reader{}.play(t, blocks)
		})
	}
}
