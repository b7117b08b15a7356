// Package watch reports changes of files and directories. It is for authors of connectors.
//
// A report only says that it is worth looking. Systems report nothing on network drives, and when they have run out of
// watches, so a connector must also look from time to time.
package watch

import (
	"path/filepath"
	"sync"

	"github.com/fsnotify/fsnotify"
)

// A Watcher passes events of the operating system to its subscriptions. They share one watcher of the system, because
// systems have few. The zero value is ready to use, and needs no closing. Any goroutine may call the methods of a
// Watcher and its subscriptions.
type Watcher struct {
	// Calls of system may wait until an event has been forwarded, so forwarding needs only mu, and they are made with
	// only changing.
	changing sync.Mutex
	system   *fsnotify.Watcher // nil if nothing is watched, or if the system has no more watchers
	dirs     map[string]int    // number of subscribed targets in each watched directory

	mu       sync.Mutex
	byTarget map[target]map[*Subscription]bool
}

// A target is an entry of a directory, or all of its entries if name is empty.
type target struct{ dir, name string }

// A Subscription reports changes of some files and directories.
type Subscription struct {
	// Changed gets a value after a change. Changes that happen before it is received count as one.
	Changed <-chan struct{}

	changed chan struct{}
	watcher *Watcher
	targets map[target]bool // guarded by the watcher's changing
}

// Subscribe returns a subscription without files. The caller must close it.
func (w *Watcher) Subscribe() *Subscription {
	changed := make(chan struct{}, 1)
	return &Subscription{changed, changed, w, map[target]bool{}}
}

// AddFile watches the file at a path without symbolic links, also after it has been replaced.
func (s *Subscription) AddFile(path string) { s.add(target{filepath.Dir(path), filepath.Base(path)}) }

// AddDir watches the entries of a directory, but not those of its subdirectories. Call it again if the directory may
// have been replaced.
//
// On Windows, the directories above a watched one cannot be renamed. The BSDs and macOS open all files of a watched
// directory.
func (s *Subscription) AddDir(dir string) { s.add(target{dir: filepath.Clean(dir)}) }

// RemoveDir stops watching a directory.
func (s *Subscription) RemoveDir(dir string) {
	s.watcher.changing.Lock()
	defer s.watcher.changing.Unlock()
	s.remove(target{dir: filepath.Clean(dir)})
}

// Close stops watching all files and directories.
func (s *Subscription) Close() {
	s.watcher.changing.Lock()
	defer s.watcher.changing.Unlock()
	for t := range s.targets {
		s.remove(t)
	}
}

func (s *Subscription) add(t target) {
	w := s.watcher
	w.changing.Lock()
	defer w.changing.Unlock()
	if len(w.dirs) == 0 {
		w.dirs = map[string]int{}
		if system, err := fsnotify.NewWatcher(); err == nil {
			w.system = system
			go w.forward(system)
		}
	}
	if !s.targets[t] {
		s.targets[t] = true
		w.dirs[t.dir]++
		w.subscribe(t, s)
	}
	if w.system != nil {
		_ = w.system.Add(t.dir) // if it fails, callers find the changes by polling
	}
}

// remove removes a target. With the last one the watcher of the system ends. The caller must hold changing.
func (s *Subscription) remove(t target) {
	w := s.watcher
	if !s.targets[t] {
		return
	}
	delete(s.targets, t)
	w.unsubscribe(t, s)
	w.dirs[t.dir]--
	if w.dirs[t.dir] > 0 {
		return
	}

	delete(w.dirs, t.dir)
	switch {
	case w.system == nil:
	case len(w.dirs) > 0:
		_ = w.system.Remove(t.dir) // fails if the directory was removed
	default:
		_ = w.system.Close() // nothing was written
		w.system = nil
	}
}

func (w *Watcher) subscribe(t target, s *Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byTarget == nil {
		w.byTarget = map[target]map[*Subscription]bool{}
	}
	if w.byTarget[t] == nil {
		w.byTarget[t] = map[*Subscription]bool{}
	}
	w.byTarget[t][s] = true
}

func (w *Watcher) unsubscribe(t target, s *Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byTarget[t], s)
	if len(w.byTarget[t]) == 0 {
		delete(w.byTarget, t)
	}
}

// forward passes on the events of a watcher of the system until that is closed.
func (w *Watcher) forward(system *fsnotify.Watcher) {
	for {
		select {
		case e, ok := <-system.Events:
			if !ok {
				return
			}
			w.Wake(e.Name)
		case _, ok := <-system.Errors: // such as an overflow of the event queue, which has lost events
			if !ok {
				return
			}
			w.wakeAll()
		}
	}
}

// Wake reports a change of the file or directory at a path, which the caller has found by itself.
func (w *Watcher) Wake(path string) {
	path = filepath.Clean(path)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range []target{{filepath.Dir(path), filepath.Base(path)}, {dir: filepath.Dir(path)}, {dir: path}} {
		notify(w.byTarget[t])
	}
}

func (w *Watcher) wakeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, subscriptions := range w.byTarget {
		notify(subscriptions)
	}
}

func notify(subscriptions map[*Subscription]bool) {
	for s := range subscriptions {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}
