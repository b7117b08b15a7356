/** An Update is an event in the stream of a served table. */
interface Update<Row> {
	start?: true;
	changes: ({ key: string; row: Row } | { key: string; deleted: true })[];
	commit?: number;
}

export type Status = 'live' | 'connecting' | 'paused';

export interface Viewer<Row> {
	/** Gets the whole table at a commit. The map changes after the call. */
	show(rows: ReadonlyMap<string, Row>, commit: number): void;
	/** Learns whether the table that it has got last is current. */
	setStatus(status: Status): void;
}

/** The server sends an event every five seconds. After this many milliseconds without one, it counts as lost. */
const silence = 15_000;

/** Follows the table at a URL such as watch/board, through restarts of the flow. */
export function watch<Row>(url: string, viewer: Viewer<Row>): void {
	const rows = new Map<string, Row>();
	let source: EventSource | undefined;
	let retry: number | undefined; // the timer of the next connection
	let failures = 0;

	function apply(update: Update<Row>) {
		if (update.start) {
			rows.clear();
			viewer.setStatus('connecting');
		}
		for (const change of update.changes) {
			if ('deleted' in change) rows.delete(change.key);
			else rows.set(change.key, change.row);
		}
		// Without a commit the copy is incomplete, and the viewer goes on showing the last one.
		if (update.commit === undefined) return;
		failures = 0;
		viewer.show(rows, update.commit);
		viewer.setStatus('live');
	}

	function connectAfter(milliseconds: number) {
		clearTimeout(retry);
		retry = setTimeout(connect, milliseconds);
	}

	function disconnect(status: Status) {
		source?.close();
		clearTimeout(retry);
		viewer.setStatus(status);
	}

	function connect() {
		// Browsers allow six HTTP/1.1 connections to a host, for all tabs together. So a hidden tab holds none.
		disconnect(document.hidden ? 'paused' : 'connecting');
		if (document.hidden) return;

		source = new EventSource(url);
		connectAfter(silence);
		source.addEventListener('heartbeat', () => {
			connectAfter(silence);
		});
		source.onmessage = (event: MessageEvent<string>) => {
			connectAfter(silence);
			apply(JSON.parse(event.data) as Update<Row>);
		};
		// This is called for a lost connection, and for the stream's own event "error". An EventSource would give up
		// for good at a status such as 502 or 503. The random part of the wait spreads the clients' return.
		source.onerror = () => {
			disconnect('connecting');
			connectAfter(Math.min(500 * 2 ** failures++, 4000) * (0.5 + Math.random()));
		};
	}

	document.addEventListener('visibilitychange', connect);
	connect();
}
