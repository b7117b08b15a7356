package member

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/hashicorp/memberlist"
)

// A Node describes a node to the others. Its JSON encoding has at most 512 bytes, which is the limit of memberlist.
type Node struct {
	ID       string
	Name     string // unique in the cluster
	Address  string // host:port at which others reach the node
	Zone     string
	Build    string
	Cluster  string // id of the node's cluster; "" if it has none yet
	Server   bool   // the node may vote in Raft; see package control
	Expect   int    // number of servers that must be there before they found a cluster
	Full     bool   `json:",omitempty"` // the disk is full
	Stalled  bool   `json:",omitempty"` // the disk does not answer
	Draining bool   `json:",omitempty"` // the node hands its work to others
	Format   uint32 `json:",omitempty"` // latest version of the rules for log entries that it knows; 0 if below 4
	Deaths   bool   `json:",omitempty"` // it has known of processes that died when it started
	Logs     bool   `json:",omitempty"` // its release reads commit logs
	Started  int64  // start of the process, in nanoseconds since 1970

	// Unreachable has the names of the nodes that this node cannot reach, one per line. The last ones are left out if
	// they do not fit. Its JSON key is that of earlier releases.
	Unreachable string `json:"Away,omitempty"`
	// Datagrams reports whether the node receives datagrams at the port of its address. The list sets it.
	Datagrams bool `json:",omitempty"`
	// Load is the latest load that the node has set with [List.SetLoad]. It is zero until it is known.
	Load Load `json:"-"`
}

// encode returns the JSON encoding. It shortens Unreachable to keep the limit.
func (n Node) encode() ([]byte, error) {
	b, err := json.Marshal(n)
	if err != nil || len(b) <= memberlist.MetaMaxSize {
		return b, err
	}
	if n.Unreachable == "" {
		return nil, fmt.Errorf("the description of node %s has %d bytes, more than %d",
			n.Name, len(b), memberlist.MetaMaxSize)
	}
	n.Unreachable = n.Unreachable[:max(0, strings.LastIndex(n.Unreachable, "\n"))]
	return n.encode()
}

func decode(b []byte) (n Node, err error) {
	err = json.Unmarshal(b, &n)
	return n, err
}

// A Load describes how busy a node is.
type Load struct {
	CPUs float32 // number that the node's process may use
	Free float32 // number of these that no process has used lately
}

// maxLoadSize is the greatest size of an encoded load with its summary. Later versions may add fields behind these.
// It is small because it travels in the answer to each probe, whatever the number of jobs and tasks.
const maxLoadSize = 64

func (l Load) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, l) // cannot fail, as the size is fixed
	return b
}

// decodeLoad decodes the load of a node of any version. Fields that the node does not send are 0.
func decodeLoad(b []byte) (l Load) {
	var padded [maxLoadSize]byte
	copy(padded[:], b)
	_, _ = binary.Decode(padded[:], binary.BigEndian, &l)
	return l
}
