package follow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A base is a path whose file is rotated away and created again, such as app.log.
type base struct {
	piece     string    // ID of the piece at the path; empty if there is none
	isNew     bool      // the path was not in earlier listings
	changedAt time.Time // when a listing last saw another piece at the path
	// readBefore separates the rotated files by their modification times, in nanoseconds since
	// 1970. Older ones have been read or belong to another path.
	readBefore int64
	// foundOlder becomes readBefore after the first listing of the path. It covers the files that
	// were there before the path was.
	foundOlder    int64
	isCompressing bool // a rotated file is still being compressed
}

// setBase stores which piece is at a path.
func (f *Files) setBase(path, id string, now time.Time) {
	b := f.bases[path]
	if b == nil {
		f.bases[path] = &base{piece: id, isNew: true, readBefore: f.registry.lastModified(path)}
		return
	}
	if b.piece == id {
		return
	}
	if !f.isRotating(b, now) {
		b.readBefore = max(b.readBefore, f.registry.lastModified(path))
	}
	b.piece, b.changedAt = id, now
}

// isRotating reports whether rotated files of a base may still appear.
func (f *Files) isRotating(b *base, now time.Time) bool {
	return !b.changedAt.IsZero() && now.Sub(b.changedAt) <= f.cfg.Settle
}

// listRotated lists the files that were rotated away since the last listing, before a listing saw
// them at their paths. In the first listing after a restart, these are the files that were rotated
// while the flow was down.
func (f *Files) listRotated(ctx context.Context, now time.Time) (errs operator.Unlisted) {
	if !f.hasListed {
		f.addMissingBases(now)
	}
	var rotating []string
	for path, b := range f.bases {
		if !f.round.present[path] {
			f.clearBase(path, now)
		}
		if b.isNew || b.isCompressing || f.isRotating(b, now) {
			rotating = append(rotating, path)
		}
	}

	slices.Sort(rotating)
	siblings, errs := f.rotatedSiblings(rotating)
	for _, path := range rotating {
		b := f.bases[path]
		b.isCompressing = false
		for _, sibling := range siblings[path] {
			if ctx.Err() == nil {
				errs = append(errs, f.listRotatedFile(ctx, sibling, path, now)...)
			}
		}
		b.isNew, b.readBefore = false, max(b.readBefore, b.foundOlder)
	}
	return errs
}

// clearBase stores that there is no file at a path.
func (f *Files) clearBase(path string, now time.Time) {
	if was, ok := f.inspected[path]; ok {
		delete(f.inspected, path)
		f.cfg.Watch.Wake(realPath(was.piece))
	}
	f.setBase(path, "", now)
}

// rotatedSiblings returns, by path, the files that may have been rotated away from it. It leaves
// out files that the path of the source covers, and reads each directory once.
func (f *Files) rotatedSiblings(bases []string) (all map[string][]string, errs operator.Unlisted) {
	all = make(map[string][]string, len(bases))
	for _, path := range bases {
		all[path] = nil
	}
	for _, dir := range f.registry.dirs.ofAll(bases) {
		c := dir.read()
		if c.err != nil {
			errs = append(errs, fmt.Errorf("read: %w", c.err))
		}
		for _, name := range c.names {
			if f.round.present[dir.path+name] {
				continue
			}
			for _, base := range baseNames(name) {
				if _, ok := all[dir.path+base]; ok {
					all[dir.path+base] = append(all[dir.path+base], dir.path+name)
				}
			}
		}
	}
	return all, errs
}

// addMissingBases adds the paths that have no file in the first listing.
func (f *Files) addMissingBases(now time.Time) {
	bases := f.registry.foundPaths()
	if !paths.IsPattern(f.cfg.Path) && len(f.round.present) == 0 {
		bases = append(bases, f.cfg.Path)
	}
	for _, path := range bases {
		if !f.round.present[path] && paths.Covers(f.cfg.Path, path) {
			f.setBase(path, "", now)
		}
	}
}

// listRotatedFile lists the file at path if it was rotated away from a base and has not been read.
func (f *Files) listRotatedFile(ctx context.Context, path, basePath string, now time.Time) operator.Unlisted {
	b := f.bases[basePath]
	info, err := os.Stat(path)
	if err != nil {
		return nil // it was removed
	}
	modified := info.ModTime().UnixNano()
	if !b.isNew && isCompressedName(path) && modified < b.readBefore {
		return nil
	}

	isOlder := b.isNew && (b.readBefore == 0 || modified < b.readBefore)
	p, err := f.inspect(ctx, path, info, now)
	id, known := f.registry.idOf(p)
	if isOlder && !known {
		f.ignored[id] = basePath
		if b.readBefore == 0 {
			b.foundOlder = max(b.foundOlder, modified+1)
		}
		return nil
	}

	var errs operator.Unlisted
	switch {
	case err != nil:
		errs = operator.Unlisted{err}
	case p.FirstRecord == 0, known, f.ignored[id] != "", f.registry.originalOf(id) != "":
		return nil
	default:
		errs = f.listPiece(ctx, p, id, now, basePath)
	}

	// A compressed file without an end may still be in the making. The next listings try it again.
	if errors.Is(errs, text.ErrCutOff) {
		if b.isNew {
			b.changedAt = now
		}
		if f.isRotating(b, now) {
			b.isCompressing = true
			return nil
		}
	}
	return errs
}

// rotationMarks are the characters that rotation adds to a name.
const rotationMarks = "0123456789.-_:+TZ"

// isRotatedName reports whether rotation may have renamed a file from base to name: with a number
// or date after the name or before its extension, compressed or not.
func isRotatedName(base, name string) bool {
	ext := filepath.Ext(base)
	name = decompressedName(name)
	rest, ok := strings.CutPrefix(name, base)
	if !ok {
		if rest, ok = strings.CutPrefix(name, strings.TrimSuffix(base, ext)); ok {
			rest, ok = strings.CutSuffix(rest, ext)
		}
	}
	return ok && len(rest) > 1 && strings.ContainsAny(rest[:1], ".-_") &&
		strings.ContainsAny(rest, "0123456789") && strings.Trim(rest, rotationMarks) == ""
}

// isRotatedPath is isRotatedName for paths in the same directory.
func isRotatedPath(base, path string) bool {
	return filepath.Dir(base) == filepath.Dir(path) && isRotatedName(filepath.Base(base), filepath.Base(path))
}

// baseNames returns the names from which rotation may have renamed a file to name.
func baseNames(name string) (all []string) {
	decompressed := decompressedName(name)
	for _, ext := range []string{"", filepath.Ext(decompressed)} {
		stem := strings.TrimSuffix(decompressed, ext)
		for i := len(stem) - 1; i >= 0 && strings.IndexByte(rotationMarks, stem[i]) >= 0; i-- {
			base := stem[:i] + ext
			if base != "" && !slices.Contains(all, base) && isRotatedName(base, name) {
				all = append(all, base)
			}
		}
	}
	return all
}

// decompressedName returns the name that a compressed file had before it was compressed.
func decompressedName(name string) string {
	for _, suffix := range []string{".gz", ".zst", ".xz", ".bz2", ".lz4", ".Z", ".zip"} {
		if before, ok := strings.CutSuffix(name, suffix); ok {
			return before
		}
	}
	return name
}

func isCompressedName(name string) bool { return decompressedName(name) != name }
