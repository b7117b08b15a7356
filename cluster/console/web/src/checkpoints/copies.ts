import { bytes, nanos, num } from '../lib/format';
import type { Tone } from '../lib/verdict';
import type { StateCopy_StatusJson, StateCopyJson as Copy } from '../schema/node/v1/replication_pb';

const statuses: Record<StateCopy_StatusJson, { word: string; tone: Tone }> = {
	STATUS_UNSPECIFIED: { word: 'Unknown', tone: 'quiet' },
	STATUS_CURRENT: { word: 'Up to date', tone: 'good' },
	STATUS_BEHIND: { word: 'Behind', tone: 'warn' },
	STATUS_EMPTY: { word: 'No checkpoint yet', tone: 'quiet' },
	STATUS_REBUILDING: { word: 'Being rebuilt', tone: 'warn' },
	STATUS_AWAY: { word: 'Away', tone: 'bad' },
	STATUS_DAMAGED: { word: 'Damaged', tone: 'bad' },
	STATUS_MISSING: { word: 'Missing', tone: 'bad' },
};

export function statusOf(copy: Copy) {
	return statuses[copy.status ?? 'STATUS_UNSPECIFIED'];
}

/** The copies of one state directory, or the bucket. */
export interface Part {
	store: string;
	owner: string;
	original?: Copy;
	replicas: Copy[];
}

export function partsOf(copies: Copy[]): Part[] {
	const parts = new Map<string, Part>();
	for (const copy of copies) {
		const { store = '', kind } = copy;
		const owner = kind === 'KIND_BUCKET' ? 'the job' : (copy.owner ?? `unknown node (${store.slice(-6)})`);
		const part = parts.get(store) ?? { store, owner, replicas: [] };
		parts.set(store, part);
		if (kind === 'KIND_ORIGINAL') part.original = copy;
		else part.replicas.push(copy);
	}
	return [...parts.values()];
}

/** Returns the place of a replica; "" for an original, and for a replica without a node. */
export function placeOf({ kind, node = '' }: Copy): string {
	if (kind === 'KIND_SHARED') return 'shared directory';
	if (kind === 'KIND_BUCKET') return 'checkpoint store';
	return kind === 'KIND_REPLICA' && node ? `on ${node}` : '';
}

/** Says what a copy has, and what it lacks. */
export function detailsOf(copy: Copy): string {
	const lack = copy.status === 'STATUS_REBUILDING' ? 'up to % to send' : '% behind';
	return [
		copy.checkpoint && `#${copy.checkpoint}${num(copy.logBytes) ? ` + ${bytes(copy.logBytes)} of log` : ''}`,
		copy.behindNanos && `${nanos(copy.behindNanos)} behind`,
		copy.behindBytes && lack.replace('%', bytes(copy.behindBytes)),
		copy.reason,
	]
		.filter(Boolean)
		.join(', ');
}
