// Package feed streams the rows and the changes of served tables to clients, in the process that leads the job.
//
// A [Hub] has one feed for each table that is watched. A feed subscribes to the outlets of the table's tasks, and reads
// their changes commit by commit. It encodes these once for each topic, which is the whole table or one key. A
// [Watcher] follows one topic at its own pace, and first reads the rows from the tasks, in pages.
//
// Invariant: a client that has applied all updates up to one with a commit has the table of that commit. No older
// versions of rows are stored for this, so each page is of the commit that its task has at the time:
//
//   - A task reports changes and answers pages only for durable commits, so no recovery takes them back.
//   - The request for a page carries the feed's interest. So the task reports each later change of the page's rows.
//   - A watcher sends a page of commit N after the changes up to N, and before any later one. The page thus replaces no
//     newer row, and once it is sent, its rows follow the table. It can be sent there, because no task is behind the
//     feed.
//   - A topic takes no changes that an older interest has selected. They might be followed by a gap, in which a row is
//     deleted that no page would then correct.
//
// After the last page the client has the table of that page's commit, which is the mark.
//
// Nothing is ever repaired. If the attempt ends, a key group moves, or a commit is too large, the topic ends. Its
// watchers join a new one, and tell their clients to start again.
//
// Clients cannot hold up the job. Tasks never wait for a feed, nor a feed for a watcher. A feed reads one page at a
// time and rests in between, a pacer limits the CPU time of writes, and the watchers that are furthest behind are cut
// off when memory is short.
package feed
