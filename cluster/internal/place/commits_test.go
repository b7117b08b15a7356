package place

import (
	"strings"
	"testing"
)

func TestCommitObstacle(t *testing.T) {
	j := tried("a b", 0, 5)
	for want, got := range map[string]string{
		"":               CommitObstacle(j, 2, true, nil),
		"node c runs":    CommitObstacle(j, 2, true, []string{"d", "c"}),
		"on trial":       CommitObstacle(tried("a b", trying, 5), 2, true, nil),
		"no leader":      CommitObstacle(j, 2, false, nil),
		"on other nodes": CommitObstacle(j, 1, true, nil),
	} {
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
