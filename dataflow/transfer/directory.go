package transfer

import (
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// ReadDirectory sends the files in a directory and its subdirectories. It begins with the existing
// files, and then sends new and changed files. The directory stays as it is.
//
// A file is sent when it has not changed for a while; see [Settle]. A file has changed if its size
// or its modification time is different, or if it has another inode or inode change time and another
// content. Each change makes a new [Chunk.Version], which has all chunks of the file. Versions grow
// with the clock, so of several senders of one path the latest wins. If a file changes or vanishes
// while it is sent, the version remains without its last chunk, and the next version follows after
// the quiet period; see [Withdraw]. A renamed file is sent under its new name. Removed files
// are not reported.
//
// These files are not sent:
//   - files and directories with names that begin with "." or "~$", and files with the extensions
//     .part, .partial, .filepart, .crdownload and .tmp, because they are hidden or unfinished; see
//     [Hidden] and [Include];
//   - symbolic links and special files, which the counter "omitted" counts once;
//   - files that cannot be read. They are logged, and tried again.
//
// The source remembers in the state directory which versions it has sent. After a restart it
// continues in the middle of a file. Without the old state directory, or if the step gets another
// name, it sends all files again, as later versions. On several machines, each one reads its own
// directory, and the paths must differ.
//
// Changes that keep the size may remain unnoticed if they follow each other within the resolution of
// the file system's clock, or if a program writes through a memory mapping on tmpfs or on another
// system than Linux. On Windows they also may if they keep the times of creation and modification.
// Such programs should write to a temporary name and rename the file when it is complete.
//
// The source counts the files and bytes that it has read in "files" and "bytes". It reads ahead, so a
// stop may leave some of these to the next run; [WhenSent] tells when all are sent. It counts
// versions that were not sent to their end in "changed", "vanished" and "unreadable". "times
// limited" counts files whose modification time is outside the years 1 to 9999, and was moved to
// the nearest time within them.
func ReadDirectory(
	g *dataflow.Graph, name, dir string, opts ...dataflow.ReadOption[Chunk],
) dataflow.Stream[Chunk] {
	d := newDirectory(g.Path(dir))
	if dir == "" {
		g.Fail(name, errors.New("the directory to read is empty; pass a path, such as \".\""))
	}
	return dataflow.Read(g, name, d, opts...)
}

// Defaults of options.
const (
	defaultQuietPeriod = 3 * time.Second
	defaultPoll        = 10 * time.Second
	defaultChunkSize   = 512 << 10
)

// maxChunkSize is the size of the largest chunk. Several chunks are in memory at a time.
const maxChunkSize = 64 << 20

func option(name string, set func(*directory) error) dataflow.ReadOption[Chunk] {
	return optionCalled("option transfer."+name, set)
}

func optionCalled(name string, set func(*directory) error) dataflow.ReadOption[Chunk] {
	return func(r *dataflow.Reading[Chunk]) error {
		d, ok := r.Source.(*directory)
		if !ok {
			return fmt.Errorf("%s: the source is not transfer.ReadDirectory", name)
		}
		if err := set(d); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
}

// Settle sets how long a file must be unchanged before it is sent; the default is 3 seconds. With
// 0, a file is sent when it is seen. That suits directories into which complete files are moved.
//
// The time should be longer than the resolution of the file system's clock, which is 2 seconds for
// FAT and some milliseconds for most others. Otherwise a change of the same size may remain
// unnoticed.
func Settle(d time.Duration) dataflow.ReadOption[Chunk] {
	return option("Settle", func(s *directory) error {
		if d < 0 {
			return fmt.Errorf("%v is negative", d)
		}
		s.cfg.Settle = d
		return nil
	})
}

// Poll sets how often the directory is listed if the operating system reports no changes; the
// default is 10 seconds. Systems report no changes on network drives, in subdirectories on Windows,
// and on macOS. A listing that takes long is repeated less often.
func Poll(d time.Duration) dataflow.ReadOption[Chunk] {
	return option("Poll", func(s *directory) error {
		if d <= 0 {
			return fmt.Errorf("%v: want more than 0", d)
		}
		s.cfg.Poll = d
		return nil
	})
}

// Include sends only files that match one of the patterns. A pattern may have the wildcards of
// [path.Match], and ** for any number of directories. Without a slash, it is compared with the name
// of the file and the names of the directories above it, and otherwise with the path relative to
// the directory that is read. A pattern that matches a directory includes all files below it. Case
// matters on all systems.
//
// A pattern includes hidden and unfinished files if it has their mark, as ".z*" and "*.tmp" have.
func Include(patterns ...string) dataflow.ReadOption[Chunk] {
	return optionCalled(remedy.Say(remedy.Include), func(s *directory) error { return s.cfg.Names.Include(patterns...) })
}

// Exclude leaves out files and directories that match one of the patterns. See [Include]
// for their syntax. Exclude takes precedence over Include.
func Exclude(patterns ...string) dataflow.ReadOption[Chunk] {
	return optionCalled(remedy.Say(remedy.Exclude), func(s *directory) error { return s.cfg.Names.Exclude(patterns...) })
}

// Hidden also sends files whose names mark them as hidden or unfinished; see [ReadDirectory].
func Hidden() dataflow.ReadOption[Chunk] {
	return option("Hidden", func(s *directory) error { s.cfg.Names.Hidden = true; return nil })
}

// Withdraw adds a chunk without data for each version that is given up, because its file has changed
// or vanished; see [Chunk.Withdraws]. [WriteDirectory] and [Files] then remove what they have of the
// version. Without the option they keep it until a later version of the file is complete, which is
// for ever if the file was renamed or removed.
func Withdraw() dataflow.ReadOption[Chunk] {
	return option("Withdraw", func(s *directory) error { s.withdraws = true; return nil })
}

// NewOnly leaves out the files that exist when the flow lists the directory for the first time.
// They are sent when they change.
func NewOnly() dataflow.ReadOption[Chunk] {
	return option("NewOnly", func(s *directory) error { s.cfg.NewOnly = true; return nil })
}

// ChunkSize sets the size of chunks in bytes; the default is 512 KiB. The last chunk of a file may
// be smaller. Versions that are known already keep their size of chunks.
func ChunkSize(bytes int) dataflow.ReadOption[Chunk] {
	return option("ChunkSize", func(s *directory) error {
		if bytes < 1 || bytes > maxChunkSize {
			return fmt.Errorf("%d bytes is not between 1 and 64 MiB", bytes)
		}
		s.cfg.ChunkSize = int64(bytes)
		return nil
	})
}

// UntilEnd ends the source when all files in the directory have been sent. Files that appear
// meanwhile may be sent or not. The flow fails if a file cannot be read.
func UntilEnd() dataflow.ReadOption[Chunk] {
	return option("UntilEnd", func(s *directory) error { s.untilEnd = true; return nil })
}

// HashFirst makes chunks with the hashes of OpenMSIStream: SHA-512 hashes, of the chunk's data and
// of the whole file. Each file is read twice, because its first chunk already has the hash of the
// whole file.
func HashFirst() dataflow.ReadOption[Chunk] {
	return option("HashFirst", func(s *directory) error { s.hashFirst = true; return s.checkMarkers() })
}
