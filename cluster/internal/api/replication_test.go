package api

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func TestBucketCopy(t *testing.T) {
	for _, c := range []struct {
		bucket *nodev1.CheckpointStats_Bucket
		last   uint64 // checkpoint that the leader has completed
		want   nodev1.StateCopy_Status
	}{
		{&nodev1.CheckpointStats_Bucket{Checkpoint: 7}, 7, nodev1.StateCopy_STATUS_CURRENT},
		{&nodev1.CheckpointStats_Bucket{Checkpoint: 7}, 0, nodev1.StateCopy_STATUS_UNSPECIFIED},
		{&nodev1.CheckpointStats_Bucket{}, 7, nodev1.StateCopy_STATUS_UNSPECIFIED},
		{&nodev1.CheckpointStats_Bucket{Checkpoint: 5, BehindNanos: 1}, 7, nodev1.StateCopy_STATUS_BEHIND},
		{&nodev1.CheckpointStats_Bucket{Checkpoint: 7, Failure: "refused"}, 7, nodev1.StateCopy_STATUS_AWAY},
	} {
		s := &nodev1.CheckpointStats{Bucket: c.bucket, Last: &nodev1.CheckpointStats_Completed{Id: c.last}}
		if got := bucketCopy(s).Status; got != c.want {
			t.Errorf("%v: got %v, want %v", s, got, c.want)
		}
	}
}

// damagedNode is a node with a damaged copy.
type damagedNode struct{ *fakeProcess }

func (damagedNode) Replication(context.Context, string) (*nodev1.Replication, error) {
	c := &nodev1.StateCopy{Node: "b", Status: nodev1.StateCopy_STATUS_DAMAGED, Reason: "read /private/path"}
	return &nodev1.Replication{Copies: []*nodev1.StateCopy{c}}, nil
}

func TestViewerSeesCopiesWithoutErrors(t *testing.T) {
	guard := access.Guard{Token: "all", Limits: access.Limits{ViewToken: "view"}}
	s := New(Config{Process: damagedNode{&fakeProcess{}}, Guard: guard})
	for token, seesError := range map[string]bool{"all": true, "view": false} {
		q := strings.NewReader(`{"name": "x", "replication": true}`)
		req, w := httptest.NewRequest("POST", servicePrefix+".NodeService/GetJob", q), httptest.NewRecorder()
		req.Header.Set("Content-Type", jsonText)
		req.Header.Set("Authorization", "Bearer "+token)
		s.ServeHTTP(w, req)
		body := w.Body.String()
		if !strings.Contains(body, "STATUS_DAMAGED") || strings.Contains(body, "/private/path") != seesError {
			t.Errorf("with the token %q: got %s", token, body)
		}
	}
}
