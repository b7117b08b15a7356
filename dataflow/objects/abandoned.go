package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// Stores do not say which flow has started an upload. So each host lists the uploads that it has
// started in the directory of the step, and can abort them later. There is one list for each
// transaction, with a line for each upload. It is removed after the transaction was committed.

// A startedUpload is a line of a list.
type startedUpload struct {
	Bucket string `json:"bucket"`
	Key    string `json:"key"`
	Upload string `json:"upload"`
}

// uploadListPath returns the path of the list of a writer's nth transaction.
func (s *session) uploadListPath(subtask, n int) (string, error) {
	dir, err := s.site.Dir()
	return filepath.Join(dir, fmt.Sprintf("uploads-%d-%d-%d", s.site.Generation, subtask, n)), err
}

// recordUpload adds an upload to a list. After a power cut the line may be missing. Then the
// upload stays in the store until a lifecycle rule removes it.
func recordUpload(uploadList string, u startedUpload) error {
	line, err := json.Marshal(u)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(uploadList, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = file.Write(append(line, '\n'))
	return cmp.Or(err, file.Close())
}

// abortAbandoned aborts the uploads in the lists of earlier attempts. It must be called after
// the uploads of the restored checkpoint are complete, because it would abort them. The uploads of
// later checkpoints are not needed, because the flow cannot resume from those any more; see Claim.
// An error only means that the uploads still use space in the store.
func (s *session) abortAbandoned() {
	dir, err := s.site.Dir()
	if err != nil {
		s.adviseRule(err)
		return
	}
	uploadLists, _ := filepath.Glob(filepath.Join(dir, "uploads-*")) // the pattern is valid
	for _, uploadList := range uploadLists {
		var generation uint64
		_, err := fmt.Sscanf(filepath.Base(uploadList), "uploads-%d-", &generation)
		if err != nil || generation >= s.site.Generation {
			continue // the list belongs to this attempt, or to one that has replaced it
		}
		if err := s.abortAll(uploadList); err != nil {
			s.adviseRule(err)
			return
		}
		_ = os.Remove(uploadList)
	}
}

// abortAll aborts the uploads of a list. An upload that is complete does not change.
func (s *session) abortAll(uploadList string) error {
	file, err := os.Open(uploadList)
	if err != nil {
		return err
	}
	defer file.Close()
	var uploads []startedUpload
	for d := json.NewDecoder(file); ; {
		var u startedUpload
		if d.Decode(&u) != nil {
			break // the end, or a line that was cut off by a crash
		}
		uploads = append(uploads, u)
	}
	return forEach(s.ctx, len(uploads), func(ctx context.Context, i int) error { return s.abort(ctx, uploads[i]) })
}

// abort aborts an upload that no checkpoint needs.
func (s *session) abort(ctx context.Context, u startedUpload) error {
	return s.do(ctx, func() error { return s.client.abortUpload(ctx, u) })
}

// adviseRule logs that unfinished uploads may use space in the store.
func (s *session) adviseRule(err error) {
	if s.ctx.Err() != nil {
		return
	}
	s.site.Log.Warn("uploads of earlier attempts could not be aborted and use space; allow s3:AbortMultipartUpload, "+
		"or set a lifecycle rule that aborts incomplete uploads", "bucket", s.bucket.Name, "error", err)
}
