package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"unicode"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// The directory of a node contains:
//
//	jobs/NAME/state-IDENTITY/    this node's part of a job's state
//	jobs/NAME/history-IDENTITY/  what this node has recorded of the job, and copies from other nodes
//	jobs/NAME/log-IDENTITY       the log entries of a job that does not run
//	jobs/NAME/damaged-ID/        quarantined state
//	copies/                      replicas of other nodes' state
//	control/                     the Raft log and its snapshots
//	crash/                       how processes have died; see package crash
//	peers.json                   the addresses of other nodes
//	LOCK

func (n *Node) jobsDir() string { return filepath.Join(n.Dir, "jobs") }

func (n *Node) jobDir(name string) string { return snapshot.DirFor(n.jobsDir(), name) }

// stateDir returns the directory with this node's part of a job's state. An earlier job of the name has another
// identity and another directory. The state that an earlier release has stored for the job moves there first.
func (n *Node) stateDir(name, identity string) string {
	dir := filepath.Join(n.jobDir(name), "state-"+identity)
	n.takeOlderState(name, identity, dir)
	return dir
}

// maxName is the longest name of a job, in bytes.
const maxName = 80

func checkName(name string) error {
	if name == "" || len(name) > maxName || strings.HasPrefix(name, ".") ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("invalid job name %q: use 1 to %d bytes without control characters, not starting with a dot",
			name, maxName)
	}
	return nil
}

// checkNewName refuses names of new jobs that cannot be typed at a command line without quotes. The name of the flow is
// accepted, because the user did not choose it.
func checkNewName(name, flow string) error {
	if err := checkName(name); err != nil || name == flow {
		return err
	}
	if !typable.MatchString(name) {
		return fmt.Errorf("invalid job name %q: use letters, digits and any of . _ - + @ : and begin with a letter or "+
			"digit", name)
	}
	return nil
}

var typable = regexp.MustCompile(`^[\pL\pN][\pL\pM\pN._+@:-]*$`)

// checkDir refuses a directory with files of other programs, unless a node has used it before.
func checkDir(dir string) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	foreign, own := "", map[string]bool{}
	for _, f := range files {
		switch name := f.Name(); name {
		case "jobs", "LOCK", "control":
			own[name] = true
		case "lost+found":
		default:
			foreign = cmp.Or(foreign, name)
		}
	}
	switch {
	case foreign == "" || own["jobs"] && (own["LOCK"] || own["control"]):
		return nil
	case slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == "FLYBALL" }):
		return errors.New("it has the state of a flow that ran alone; name an empty directory, and submit the " +
			"flow with that state (-from-state)")
	}
	return fmt.Errorf("it holds %s, which is not Flyball's; name an empty directory", foreign)
}

// deleteFiles deletes the files that this node has of the job, and forgets the job. The caller holds the lock.
func (j *job) deleteFiles() error {
	name := j.currentRecord().Name
	j.closeHistory()
	volume.Release(j.node.jobDir(name))
	if err := os.RemoveAll(j.node.jobDir(name)); err != nil {
		return fmt.Errorf("delete job %s: %w", name, err)
	}
	j.setRecord(&nodev1.Job{Name: name})
	return nil
}

// ownedState describes the state directory of a flow that ran in one process.
type ownedState struct {
	snapshot.Identity
	latest uint64 // number of the latest whole checkpoint, 0 if there is none
	epoch  uint64 // the latest one that has written the state, if that comes from a cluster
}

// checkpoint returns the latest checkpoint for the proposal of a job's first epoch, nil if there is none.
func (s ownedState) checkpoint(r *nodev1.Job) *controlv1.Checkpoint {
	if s.latest == 0 {
		return nil
	}
	return &controlv1.Checkpoint{Id: s.latest, Holders: []string{r.Lead}}
}

// readOwnedState describes a state directory. It returns an error if a process has the directory open.
func readOwnedState(dir string) (s ownedState, err error) {
	if s.Identity, err = snapshot.Owner(dir); err != nil {
		return s, err
	}
	store, err := snapshot.View(snapshot.Config{Dir: dir, Flow: s.Flow})
	if err != nil {
		return s, err
	}
	s.epoch = uint64(store.Generation() >> 32)
	m, _, err := store.Latest(nil)
	if m != nil {
		s.latest = m.ID
	}
	return s, errors.Join(err, store.Close())
}

// moveState moves a state directory to where a new job has its state. The function that it returns moves it back.
func (n *Node) moveState(name, dir string) (s ownedState, back func() error, err error) {
	s, err = readOwnedState(dir)
	for other, j := range n.control.State().GetJobs() {
		if err == nil && j.Identity == s.ID { // the two would share their replicas
			err = fmt.Errorf("it is the state of job %s; delete that first (cancel -forget)", other)
		}
	}
	if err == nil {
		err = os.MkdirAll(n.jobDir(name), 0o777)
	}
	to := n.stateDir(name, s.ID)
	if err == nil {
		err = os.Rename(dir, to)
	}
	if errno.Is(err, syscall.EXDEV) {
		err = fmt.Errorf("%w; move it to the file system of %s first", err, n.Dir)
	}
	if err != nil {
		_ = os.Remove(n.jobDir(name)) // fails if there is something in it
		return s, nil, fmt.Errorf("take over the state in %s: %w", dir, err)
	}
	return s, func() error {
		err := os.Rename(to, dir)
		_ = os.Remove(n.jobDir(name))
		return err
	}, nil
}
