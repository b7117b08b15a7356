package transfer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The following sink commits at the same time as the store, and perhaps on another machine. So it leaves its receipts
// in the hidden directory, and the store's next commit moves them to the ledger. While a marker is held, the releaser
// asks for that commit. Only the ledger releases a marker, so the order of the two commits cannot release it early.

const (
	// receiptsDir is in the hidden directory. It has a JSON file for each call of the sink.
	receiptsDir   = "receipts"
	receiptSuffix = ".json"
)

// AwaitReceipts returns an option of [Files], and a function that a following sink calls with the files that it has
// durably stored. With the option, a marker waits until the function has got its files. It thus stays held if the sink
// refuses or loses one of them.
//
//	await, confirm := transfer.AwaitReceipts()
//	files := transfer.Files(chunks, "files", dir, await)
//	objects.WriteFiles(files, "objects", bucket, objects.WhenStored(confirm))
//
// The function may get a file more than once, and several goroutines may call it at the same time.
func AwaitReceipts() (option dataflow.Option, confirm func(context.Context, []File) error) {
	var files *store
	option = func(step *plan.Step) {
		if s, ok := operator.As[*store](step.Sink); ok && !s.shows {
			files, s.awaitsReceipts = s, true
		}
	}
	return option, func(ctx context.Context, stored []File) error {
		if files == nil {
			return operator.Permanent(errors.New("confirm stored files: no step awaits them; give the option of " +
				"transfer.AwaitReceipts to transfer.Files"))
		}
		return files.writeReceipt(ctx, stored)
	}
}

// A receipt names a version that the following sink has stored.
type receipt struct {
	Path    []byte // as in wholeFile
	Version uint64
}

// writeReceipt leaves the receipts of some files for the next commit.
func (s *store) writeReceipt(ctx context.Context, files []File) error {
	if !exists(s.hidden) {
		return nil // the flow has ended, and the sink repeats its last commit
	}
	receipts := []receipt{}
	for _, f := range files {
		receipts = append(receipts, receipt{[]byte(f.Path), f.Version})
	}
	content, _ := json.Marshal(receipts) // never fails

	dir := s.hiddenPath(receiptsDir)
	err := s.waitForSpace(ctx, "the list of stored files", func() error {
		if err := durable.MakeDir(dir); err != nil {
			return err
		}
		return durable.WriteFile(filepath.Join(dir, rand.Text()+receiptSuffix), content, 0o666)
	})
	if err != nil {
		return s.describeError("note the stored files", "", err)
	}
	return nil
}

// listReceipts returns the files with receipts, by their paths below the hidden directory.
func (s *store) listReceipts() (names []string, err error) {
	if !s.awaitsReceipts {
		return nil, nil
	}
	entries, err := os.ReadDir(s.hiddenPath(receiptsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, s.describeError("list the receipts of stored files", "", err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), receiptSuffix) { // others are being written
			names = append(names, filepath.Join(receiptsDir, e.Name()))
		}
	}
	return names, nil
}

// takeReceipts moves the receipts to the ledger.
func (s *store) takeReceipts(ctx context.Context, b *backlog) error {
	names, err := s.listReceipts()
	if err != nil {
		return err
	}
	var files []File
	for _, name := range names {
		var receipts []receipt
		content, err := os.ReadFile(s.hiddenPath(name))
		if err == nil {
			err = json.Unmarshal(content, &receipts)
		}
		if err != nil {
			return fmt.Errorf("read %q: %w; if it is damaged, remove it, and send the files again that markers wait for",
				s.hiddenPath(name), err)
		}
		for _, r := range receipts {
			files = append(files, File{Path: string(r.Path), Version: r.Version})
		}
	}
	b.obsolete = append(b.obsolete, names...)
	return s.addToLedger(ctx, b, files)
}

// expectReceipts notes the files that this checkpoint has passed to the following sink. That sink may store none of
// them, so an empty receipt forces a further commit, which reports the missing files.
func (s *store) expectReceipts(ctx context.Context, b *backlog, files []wholeFile) error {
	b.unconfirmed = nil
	if !s.awaitsReceipts || len(files) == 0 || len(b.Held) == 0 {
		return nil
	}
	b.unconfirmed = map[string]uint64{}
	for _, w := range files {
		b.unconfirmed[string(w.Path)] = max(b.unconfirmed[string(w.Path)], w.Version)
	}
	return s.writeReceipt(ctx, nil)
}
