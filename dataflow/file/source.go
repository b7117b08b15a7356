package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow/file/internal/follow"
	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A source reads files whose lines are records. See [typedSource] for their type.
type source struct {
	path       string
	cfg        config
	newDecoder func(*config) decoder
	add        lines.Adder
	stdin      *pump
	watch      follow.Watch
	awaited    awaited
	emptyRows  *container.EmptyRowWarning                 // of the attempt
	startCodec func(context.Context, operator.Site) error // may be nil
	followed   func() *follow.Files                       // creates the Files at the first call, after the options were applied
}

var _ interface {
	operator.Buffered
	operator.Catcher
	operator.Checker
	operator.Committer
	operator.Describer
	operator.Located
	operator.Omitter
	operator.Poller
	operator.Pruner
	operator.ResourceReader
	operator.Restorer
	operator.Resumer
	operator.Rewinder
	operator.SplitDescriber
	operator.Starter
	operator.Unordered
} = (*source)(nil)

// standard is the path of standard input and output.
const standard = "-"

func newSource(path string, newDecoder func(*config) decoder, add lines.Adder) *source {
	s := &source{
		path: path, cfg: defaults(), newDecoder: withEncoding(newDecoder), add: add,
		stdin: newPump(os.Stdin), watch: follow.NewWatch(),
	}
	s.followed = sync.OnceValue(func() *follow.Files {
		d := s.newDecoder(&s.cfg)
		return follow.New(follow.Config{
			Path: s.path, Settle: s.cfg.quietPeriod, Format: text.Format(s.cfg.compression), Watch: s.watch,
			Header: d.WantsHeader(), MaxLine: s.cfg.maxLine, Quoted: s.cfg.csv.MultiLine,
			EndsInQuotes: s.cfg.quoteFinder(d), Ends: endsFor(d),
		})
	})
	return s
}

// UseCodec implements [lines.CodecUser].
func (s *source) UseCodec(c lines.Codec) {
	s.startCodec = c.Start
	if c.NewCSV != nil {
		s.cfg.csv, c.NewDecoder = c.NewCSV().Options(), func() decoder { return c.NewCSV() }
	}
	s.newDecoder = withEncoding(func(*config) decoder { return c.NewDecoder() })
}

// Grows reports whether the source follows its files.
func (s *source) Grows() bool { return s.cfg.follow && s.path != standard }

// CatchesUp returns true: followed files can be preloaded.
func (s *source) CatchesUp() bool { return true }

// Polls returns true: the clock can advance followed files.
func (s *source) Polls() bool { return true }

// Reads reports whether the source would read the files of a sink of this package.
func (s *source) Reads(resource string) bool {
	return s.path != "" && s.path != standard && paths.CoversOutput(s.path, resource)
}

// Replayable reports whether the source can read its input again. Only standard input cannot be.
func (s *source) Replayable() bool { return s.path != standard }

// Unordered reports whether files are cut, so that their records lose their order.
func (s *source) Unordered() bool {
	return s.cfg.splitBytes < wholeFile && !s.cfg.csv.MultiLine && !s.cfg.follow && s.path != standard
}

// Splits lists the pieces of the files. If a file cannot be inspected, a bounded source fails. A
// source that follows returns the other pieces together with an [operator.Unlisted].
func (s *source) Splits(ctx context.Context) (splits []operator.Split, err error) {
	defer func() { err = markPermanent(err) }()
	if s.path == standard {
		return []operator.Split{{ID: standard}}, nil
	}
	if s.cfg.follow {
		return s.listFollowed(ctx)
	}

	files, err := s.list()
	if err != nil {
		return nil, err
	}
	results := paths.Each(ctx, files, s.splitsOf)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	for _, r := range results {
		if r.Err != nil {
			return nil, r.Err
		}
		splits = append(splits, r.Value...)
	}
	return splits, nil
}

// list returns the files of a bounded source. It has at least one.
func (s *source) list() ([]string, error) {
	switch l, err := paths.ListCommitted(s.path); {
	case err != nil:
		return nil, err
	case len(l.Unlisted) > 0:
		return nil, l.Unlisted[0]
	case l.Missing != nil:
		return nil, fmt.Errorf("read: %w", l.Missing)
	case len(l.Files) == 0:
		return nil, fmt.Errorf("read %q: no such file; the path may be a file, a directory or a pattern", s.path)
	default:
		return l.Files, nil
	}
}

// splitsOf returns the splits of file i of a listing.
func (s *source) splitsOf(i int, path string) ([]operator.Split, error) {
	pieces, err := s.pieces(path, i < hashedFiles)
	if err != nil {
		return nil, err
	}
	splits := make([]operator.Split, len(pieces))
	for at, p := range pieces {
		p.Number = i + 1
		if splits[at], err = p.Split(); err != nil {
			return nil, err
		}
	}
	return splits, nil
}

// A listing hashes the whole content of its first files if they are small, as tables that people edit
// are. Hashing all files would read the input twice.
const (
	hashedFiles = 16
	hashedBytes = 8 << 20
)

// pieces inspects a file and cuts it into pieces, or leaves it whole.
func (s *source) pieces(path string, mayHash bool) ([]split.Piece, error) {
	f, err := paths.OpenShared(path)
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}

	head, err := split.ReadHead(f)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", path, err)
	}
	format := text.Format(s.cfg.compression)
	if format == text.AnyFormat {
		if format, err = text.SniffFile(head); err != nil {
			return nil, fmt.Errorf("read %q: %w", path, err)
		}
	}
	id, err := split.Identify(head, info.Size())
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", path, err)
	}

	whole := split.Piece{Path: path, To: id.Size, Identity: id, Format: format, Modified: info.ModTime().UnixNano()}
	if mayHash && id.Size <= hashedBytes {
		if whole.Sum, err = split.Sum(head, id.Size); err != nil {
			return nil, fmt.Errorf("read %q: %w", path, err)
		}
	}
	if format != text.PlainFormat || s.cfg.csv.MultiLine {
		return []split.Piece{whole}, nil
	}
	return s.cut(whole, head)
}

// cut cuts a plain file into pieces, unless it is CSV with lone carriage returns. A line of that may end in the middle
// of \r\n, and two pieces would claim the next one.
func (s *source) cut(whole split.Piece, f io.ReaderAt) ([]split.Piece, error) {
	pieces := whole.Cut(s.cfg.splitBytes)
	if len(pieces) < 2 || csvOf(s.newDecoder(&s.cfg)) == nil {
		return pieces, nil
	}
	switch ends, err := text.ReadEnds(context.Background(), text.Plain(f), s.cfg.maxLine); {
	case err != nil:
		return nil, fmt.Errorf("read %q: %w", whole.Path, err)
	case ends == text.Returns:
		return []split.Piece{whole}, nil
	}
	return pieces, nil
}

// Restored passes on the checkpoint from which the flow continues.
func (s *source) Restored(positions []operator.Committed) {
	if s.cfg.follow {
		s.followed().Restored(positions)
	}
}

// Committed passes on the positions of a durable checkpoint.
func (s *source) Committed(_ context.Context, _ uint64, positions []operator.Committed) error {
	if s.cfg.follow {
		s.followed().Committed(positions)
	}
	return nil
}

// Forgotten returns the IDs of splits that checkpoints need not contain any more, each once.
func (s *source) Forgotten() []string {
	if !s.cfg.follow {
		return nil
	}
	return s.followed().Forgotten()
}

// open starts reading a piece, from its start or from a stored offset.
func (s *source) open(ctx context.Context, piece operator.Split, offset []byte) (_ *reader, err error) {
	defer func() { err = markPermanent(err) }()
	var at split.Position
	if offset != nil {
		if at, err = split.ParsePosition(offset); err != nil {
			return nil, fmt.Errorf("open split %q: %w", piece.ID, err)
		}
	}
	in, err := s.openInput(ctx, piece, at, offset != nil)
	if err != nil {
		return nil, err
	}

	r, err := s.newReader(ctx, in, offset != nil)
	if err != nil {
		return nil, errors.Join(err, in.text.Close())
	}
	return r, nil
}

// openInput opens a piece at a position, or at its start unless resumed.
func (s *source) openInput(
	ctx context.Context, piece operator.Split, at split.Position, resumed bool,
) (*input, error) {
	if piece.ID == standard {
		return s.stdin.open(at, text.Format(s.cfg.compression))
	}
	p, err := split.Parse(piece)
	if err != nil {
		return nil, err
	}
	if p.IsFollowed() {
		return s.openFollowed(ctx, piece.ID, p, at, resumed)
	}

	if s.cfg.setPosition != nil && p.Number == 0 {
		return nil, fmt.Errorf("open split %q: the checkpoint is from a version that did not number "+
			"files; leave out file.Position, or start over with another state directory", piece.ID)
	}
	if resumed && at.Pos < p.From {
		return nil, fmt.Errorf("open split %q: the offset is corrupt: it lies before the split",
			piece.ID)
	}
	if resumed {
		// The position has the size and identity that the file had when its reading began. They count
		// if the file has grown and was listed again since.
		if p.To >= p.Identity.Size {
			p.To = at.Size
		}
		p.Identity = at.Identity
	}

	f, err := paths.OpenShared(p.Path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read %q: the file was removed after it was listed, or this machine does not see it; "+
			"restore it, let all machines share the directory"+
			remedy.Say(" or have each read its own files with file.ReadLocal")+
			", or start over with another state directory: %w", p.Path, err)
	} else if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	in, err := openPiece(ctx, f, p, at, resumed)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return in, nil
}

// markPermanent marks an error as permanent if a restart would not help. Errors of the operating
// system may go away, except that a file is missing, exists already or may not be read. Errors in
// the content of a file are permanent.
func markPermanent(err error) error {
	var errno syscall.Errno
	switch {
	case err == nil, err == io.EOF, errors.Is(err, context.Canceled),
		errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.As(err, &errno) && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) &&
		!errors.Is(err, fs.ErrPermission):
		return err
	}

	return operator.Permanent(err)
}
