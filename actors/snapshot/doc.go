// Package snapshot (engine only; do not import) stores the checkpoints of one flow durably in a directory.
//
// The main types:
//
//   - [Store] is an open and locked state directory. A [Generation] numbers its successive owners.
//   - [Segment] describes a block of state entries, which a [Writer] stores and a [Ref] names.
//   - [Manifest] lists the segments of one checkpoint, the offsets of its sources and the tokens of its sinks.
//     [Info] summarizes it. A checkpoint exists once its manifest is published.
//   - [Log] says that commits follow a checkpoint. [Store.Append] logs one, and a [Fold] makes a checkpoint of them.
//   - [Damage] reports a part of the directory that cannot be read.
//   - [Replica] receives every change of the directory, to keep a copy of it elsewhere.
//
// To write a checkpoint and read it back:
//
//	s, err := snapshot.Open(snapshot.Config{Dir: "state", Flow: "wordcount"})
//	g, err := s.Begin(ctx, 0)         // earlier owners can no longer write
//	n := s.NextCheckpoint()           // 1 in a fresh directory
//	w, err := s.NewWriter(g, n, "count[0]", nil)
//	ref, err := w.Put(snapshot.Segment{Step: "count", State: "n", KeyGroup: 7}, block)
//	err = w.Flush()                   // the segment is durable, but not visible yet
//	err = s.Publish(manifest)         // the checkpoint exists; its manifest contains ref
//	err = s.Collect(ctx)              // removes old checkpoints and frees their space
//
//	m, damage, err := s.Latest(nil)
//	block, err = s.Read(m.Tasks[0].States[0].Segments[0], nil)
//
// # Guarantees
//
//   - A published checkpoint survives a crash of the process and a power cut.
//   - A half-written checkpoint is never visible, and its number is never used again.
//   - Read returns the bytes that were put, or an error.
//   - If files are damaged, Latest reports the [Damage] and returns the newest checkpoint that is whole. It never takes
//     a damaged directory for a fresh one.
//   - No checkpoint is published on top of known damage, and no damage replaces good bytes in a replica.
//     [Store.Maintain] looks for damage and repairs it; see repair.go.
//   - If a call to the system fails, for example because the disk is full, only the current operation fails. Earlier
//     checkpoints stay, and the store can be used as soon as the cause is gone. Such an error never counts as Damage.
//
// # Several hosts
//
// If the tasks of a flow run on several hosts, each host has a store with the segments of its tasks. The leader's store
// decides which checkpoints exist. A manifest is published to the other stores first, so that they know which segments
// to keep, and to the leader's store last. Most stores get only an [Excerpt] of a large one.
//
// An attempt begins the same generation in every store, and takes the highest of their next numbers for its first
// checkpoint. The leader's store retires checkpoints with [Store.Collect]. The others follow with [Store.Retain], which
// also removes checkpoints that the leader's store has never had.
//
// Each store answers only for its own segments: Publish, Latest, Load and Verify assume that those in other stores are
// whole.
//
// If a store is lost, the leader's store fetches the lost segments of savepoints from a replica; see [Store.Fetch].
// The other stores get the new manifest with [Store.Replace]. So does a store that joins later and does not know a
// savepoint.
//
// # Replicas
//
// A [Replica] keeps a copy of the directory elsewhere. Files in the directory are either replaced as a whole or only
// appended to, so a replica needs no knowledge of their contents. After [Store.AddReplica], everything that the store
// acknowledges is durable in the replica, too. If a replica fails, so do checkpoints, until it is removed. A store
// may have several replicas. [ReplicateDir] copies a closed directory. [ReadManifests] reads a directory without
// opening it.
//
// # Layout
//
//	FLYBALL              format, flow and identity    LOCK   locked while the directory is open
//	CATALOGUE            list of checkpoints, and the highest numbers taken
//	checkpoint-00000012  manifest of a checkpoint
//	volume-00000007/     segments, see package volume
//	log-00000012         commits after a checkpoint, see package commitlog
//
// FLYBALL, CATALOGUE and the manifests are records of package dataflow/codec, each stored with its schema. So a later
// release can read them like state: fields that it has added are zero. Each record also names the release that wrote
// it, which the error mentions if this release cannot read the record.
//
// Every change replaces the catalogue as a whole, so that it takes effect completely or not at all. A manifest is
// written before the catalogue lists it, and removed after the catalogue no longer does. If the catalogue is damaged,
// it is made again from the manifests. While it lists a log, it has a schema that releases without logs refuse.
//
// A volume is written by one process and in the end removed as a whole. A new volume follows when the active one is
// full and after every opening. Its size is a quarter of the live bytes, but at least 16 and by default at most 64
// MiB. If less than half of the space is live, Collect copies the live segments of the volumes that have the fewest
// to the active one.
//
// # Size
//
// Each manifest lists all segments of its checkpoint, so the time of a checkpoint and the memory of a store grow in
// proportion to the number of segments; see [Manifest.HeapBytes]. No operation holds more than a batch of their bytes.
// A restore keeps a file open for each volume until the next Collect.
//
// # Elsewhere
//
// Package dataflow/state defines the contents of segments. Package lead decides when checkpoints are taken.
package snapshot
