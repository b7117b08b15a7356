package stats

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestFindingsNameTheStore(t *testing.T) {
	ofBuckets := regexp.MustCompile(`bucket|object|prefix|lifecycle|\bkeys\b`)
	for url, name := range map[string]string{
		"s3://b/p": "the bucket", "file:///mnt/p": "the directory", "postgres://db/shop": "PostgreSQL",
		"postgresql://db/shop": "PostgreSQL", "gs://b": "the checkpoint store",
	} {
		s := Job{Tasks: []Task{{}}}
		s.Checkpoints.Bucket = Bucket{Address: url, Failure: "it does not answer", Waiting: time.Minute}
		texts := []string{s.Checkpoints.Bucket.Trouble()}
		for _, kind := range []Kind{BucketAway, BucketBehind, PendingUpload, SlowUpload, AwaitsBucket} {
			w := s.Words(Finding{Kind: kind})
			if !strings.Contains(w.Title, name) {
				t.Errorf("%s: got the title %q, want %q in it", url, w.Title, name)
			}
			texts = append(texts, w.Title+"\n"+w.Evidence+"\n"+w.Remedy)
		}
		for _, text := range texts {
			if !strings.Contains(text, name) || name != "the bucket" && ofBuckets.MatchString(text) {
				t.Errorf("%s: got %q, want only words for %s", url, text, name)
			}
		}
	}
}
