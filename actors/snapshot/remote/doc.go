// Package remote (engine only; do not import) keeps the checkpoints of a flow in a bucket, from which it resumes when
// no disk is left.
//
//   - [Bucket] makes the requests. It repeats those that fail, and gives up those that stall.
//   - [Survey] is the content of a bucket at one time. [Survey.Judge] compares a state directory with it.
//   - [Writer] is the one owner of a bucket. It downloads what the state directory lacks, and uploads checkpoints.
//   - [Courier] moves the segments of another host for the writer.
//   - [Bucket.Manifests], [Bucket.Verify], [Bucket.Copy] and [Bucket.DeleteSavepoint] serve commands, without a claim.
//
// An attempt of a job does this:
//
//	s, err := b.Survey(ctx)            // changes nothing
//	_, err = s.Judge(local)            // refuses another flow's bucket
//	p, err := b.Preview(ctx, s, …)     // the checkpoint against which the start is checked
//	w, err := b.Claim(ctx, cfg)        // with a generation above s.Generation()
//	err = w.Download(ctx, local, nil)  // if the directory is empty or outdated
//	err = w.Publish(ctx, latest)       // before sinks recover
//
//	err = w.Prepare(ctx, m)            // for each checkpoint: its new segments
//	err = w.Publish(ctx, m)            // when it is durable, and before sinks commit
//	err = w.Collect(ctx)
//
//	err = w.MarkCommitted(ctx, m)      // when sinks have committed the last one
//
// # Layout
//
//	owners/GENERATION-ULID                  empty
//	packs/GENERATION-ULID                   segments, one after the other; up to 64 MiB
//	checkpoints/GENERATION-NUMBER-SEQUENCE  a manifest, the places of its segments, and the objects that are kept
//	savepoints/GENERATION-NUMBER-SEQUENCE   a manifest, and the places of its segments
//	spill/NAME                              unsent output, which sinks put and delete; see [Spill]
//	log/GENERATION-NUMBER                   a commit, in a store with cheap writes; see log.go
//	doubts/GENERATION-TIMELINE              empty; in a store that may lose its latest writes; see witness.go
//
// GENERATION is that of the writer. No name is written twice with different bytes, so a request that arrives late does
// no harm. The last name in checkpoints/ is the head. It is the catalogue of the bucket: objects that it does not keep
// are garbage. Objects with other names are left alone.
//
// # Fencing
//
// Invariant: no output is committed that the head lacks, and no transaction of the head is aborted. A head that is
// marked as behind promises only the second: it is committed, and has tokens only for the output that stays open.
//
// Not every store has conditional writes, so writers are ordered as in Dekker's algorithm. A new writer puts its owner
// object, and then reads the head. An old writer puts a head, and then lists the owners. If lists show all completed
// writes, one of the two sees the other: either the new writer resumes from that head, or the old one stops before it
// commits. Of two writers with one generation at least one sees the other's owner object, and writes nothing more.
//
// A head of the old writer may still arrive after the new one has read. Its transactions are not committed, and the new
// writer's sinks are about to abort them. So the new writer first puts the checkpoint that it resumes from under its
// own generation, which sorts behind everything that the old one can write.
//
// A writer deletes only objects that it has named or has listed when it claimed the bucket, and packs of
// generations up to its own. It does so only after a head that does not keep them has passed the check of owners. A
// later writer therefore starts from that head or a later one, and builds on no other.
//
// A store that may lose its latest writes needs one more condition, which a [Guard] adds to each write.
//
// # Several hosts
//
// The writer decides everything, and hands out one pack or one range at a time. Couriers need no fence: they write only
// packs with new names, which count for nothing until a head lists them. A pack that arrives late is garbage, which the
// next audit or claim finds. If a courier fails, the writer makes the same request itself, and the segments pass
// between the two hosts. It also moves all segments itself if they are few.
//
// # Space
//
// A checkpoint uploads the segments that the bucket lacks. If its packs would have more than 1.5 times its bytes, the
// live segments of the emptiest ones join the upload. Older checkpoints keep those packs for a while, so the bucket
// holds at most 2.5 times the kept checkpoints.
//
// # In operation
//
// docs/operating/buckets.md has the usual cases. These are the others:
//
//   - A request is given up after 20 seconds without a byte. A start fails after 15 to 20 seconds without an answer,
//     and a stop waits 5 seconds to mark its checkpoint as committed.
//   - A running flow uploads objects again that are missing, or in the classes GLACIER and DEEP_ARCHIVE, within an
//     hour and when it stops. Listings do not show the archive tiers of Intelligent-Tiering.
//   - The flag -from finds savepoints, the last -retain checkpoints, and the [snapshot.Past] of the head.
//   - A savepoint that is deleted from the state directory leaves the bucket with the next checkpoint. One that is
//     deleted from the bucket frees its space at the next start, or is uploaded again if the directory has it. The
//     newest checkpoint cannot be deleted.
//   - Commands other than delete need only the rights to list and get.
//   - A node that cannot use the bucket is tried again each minute, which delays a checkpoint by up to 3 seconds, or
//     20 if only its uploads hang. It needs the bucket itself once it leads the job.
//   - A start waits for its first upload, and for the download of all savepoints. Each node uploads over one
//     connection, and downloads over four, in ranges of up to 8 MiB. If a node is lost, the download begins again.
//   - The leader needs about 200 bytes of memory for each segment of a checkpoint.
package remote
