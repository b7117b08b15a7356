package replica

import (
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// The receiver stores the header of every frame in the file CERTIFICATES before it writes the frame's bytes. After a
// crash or a power cut, the headers tell which bytes in the replica are complete:
//
//   - The disk may write pages in any order, so the end of a file can have any mixture of old and new bytes. Each
//     header has the checksum of its bytes.
//   - The end of CERTIFICATES itself may be torn, or may have bytes of an earlier file. Each header contains a
//     checksum over the previous one, the chain, and a header that does not continue the chain is ignored together
//     with all later ones.
//
// Reading every file of a large replica after each crash would take too long. So the receiver appends the record
// opDurable after each sync. The bytes of earlier headers are on the disk for certain, and repair compares only later
// ones.
//
// The file begins with opExtent records for the files that exist already. It is replaced as a whole when it has
// become long, and never overwritten.
const (
	certificatesName = "CERTIFICATES"
	stateName        = "state" // the state directory, next to it

)

// maxCertificates is the length in bytes from which on the file is replaced.
var maxCertificates = failpoint.NewThreshold[int64]("replica.certificate-bytes", 1<<20)

// Rare branches of repair.
var (
	tornPoint = failpoint.New("replica.torn-write")
	cutPoint  = failpoint.New("replica.cut-uncertified")
)

// parseCertificates returns the headers in b up to the first that does not continue the chain.
func parseCertificates(b []byte) (headers []header) {
	var chain uint32
	var epoch uint64
	for ; len(b) >= headerBytes; b = b[headerBytes:] {
		h, err := parseHeader(b[:headerBytes])
		if err != nil || h.chain != nextChain(chain, b) || h.epoch < epoch {
			break
		}
		switch h.op {
		case opExtent: // not part of the chain
		case opDurable:
			chain = h.sum // with which the next header continues
		default:
			chain = h.chain
		}
		epoch = h.epoch
		headers = append(headers, h)
	}
	return headers
}

// certifiedLengths returns, by file, the length up to which the contents are certified. It calls intact to compare
// bytes with their header, but only if they may not have been durable.
func certifiedLengths(certificates []byte, intact func(header) bool) map[string]int64 {
	headers := parseCertificates(certificates)
	lastDurable := 0
	for i, h := range headers {
		if h.op == opDurable {
			lastDurable = i
		}
	}

	lengths := map[string]int64{}
	for i, h := range headers {
		switch h.op {
		case opExtent:
			lengths[h.path] = h.offset + h.length
		case opRename:
			lengths[h.path] = h.offset
		case opWrite:
			// Repair removes parts. No opDurable follows the writes of a commit log, which may be gone by now.
			isCompared := i > lastDurable && grows(h.path) && !strings.HasSuffix(h.path, volume.PartSuffix)
			if isCompared && (h.offset != lengths[h.path] || !intact(h)) {
				tornPoint.Hit()
				return lengths
			}
			lengths[h.path] = h.offset + h.length
		}
	}
	return lengths
}

// repair removes the bytes from a replica that are not certified. The replica is then in a state in which its owner
// was at some point.
func repair(dir string) error {
	b, err := os.ReadFile(filepath.Join(dir, certificatesName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // no sender has been here
	}
	if err != nil {
		return err
	}
	state, err := os.OpenRoot(filepath.Join(dir, stateName))
	if err != nil {
		return err
	}
	defer state.Close()

	lengths := certifiedLengths(b, func(h header) bool {
		sum, err := checksum(state, h.path, h.offset, h.length)
		return err == nil && sum == h.sum
	})
	return eachFile(state, func(name string, size int64) error {
		length, certified := lengths[name]
		switch {
		case strings.HasSuffix(name, volume.PartSuffix) || !certified && grows(name):
			return state.Remove(name)
		case size > length && grows(name):
			cutPoint.Hit()
			// This need not be durable: after a power cut, repair does it again.
			return os.Truncate(filepath.Join(dir, stateName, name), length)
		}
		return nil
	})
}

// grows reports whether a file is appended to under certificates. Only files in volumes are, and volumes are
// subdirectories of the state directory. The files in the state directory itself are replaced as a whole, except for
// commit logs, whose readers find a torn end by themselves.
func grows(name string) bool { return strings.Contains(name, "/") }

// eachFile calls f with the name and length of every file in a replica.
func eachFile(state *os.Root, f func(name string, size int64) error) error {
	return fs.WalkDir(state.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		fi, err := e.Info()
		if err != nil {
			return err
		}
		return f(name, fi.Size())
	})
}

// checksum returns the CRC-32C of a part of a file. It returns an error if the file is too short.
func checksum(state *os.Root, name string, offset, length int64) (uint32, error) {
	f, err := state.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return checksumOf(io.NewSectionReader(f, offset, length), length)
}

func checksumOf(r io.Reader, length int64) (uint32, error) {
	sum := crc32.New(castagnoli)
	if n, err := io.Copy(sum, r); err != nil || n != length {
		return 0, errors.Join(err, io.ErrUnexpectedEOF)
	}
	return sum.Sum32(), nil
}

// isWithin reports whether name is the path itself or a file below it.
func isWithin(name, path string) bool { return name == path || strings.HasPrefix(name, path+"/") }
