import { identities } from '../lib/identities';
import type { Tone } from '../lib/verdict';
import type { JobEvent_KindJson, JobEventJson } from '../schema/node/v1/history_pb';

interface Kind {
	word: string;
	tone: Tone;
	/** Set if it changes nothing, and so has no mark in the charts. */
	isMinor?: boolean;
}

const kinds: Record<JobEvent_KindJson, Kind> = {
	KIND_UNSPECIFIED: { word: 'Event', tone: 'quiet' },
	KIND_STARTED: { word: 'Started', tone: 'good' },
	KIND_ENDED: { word: 'Ended', tone: 'quiet' },
	KIND_FAILED: { word: 'Failed', tone: 'bad' },
	KIND_RESTARTED: { word: 'Restarted', tone: 'warn' },
	KIND_LOST: { word: 'Lost', tone: 'bad' },
	KIND_RESCALED: { word: 'Rescaled', tone: 'quiet' },
	KIND_MOVED: { word: 'Moved', tone: 'quiet' },
	KIND_BUILD: { word: 'New build', tone: 'quiet' },
	KIND_TUNED: { word: 'Tuned', tone: 'quiet' },
	KIND_ACTION: { word: 'Action', tone: 'quiet' },
	KIND_TAP: { word: 'Tap', tone: 'quiet', isMinor: true },
	KIND_STATE_READ: { word: 'State read', tone: 'quiet', isMinor: true },
	KIND_CHECKPOINT_FAILED: { word: 'Checkpoint', tone: 'bad' },
	KIND_SAVEPOINT: { word: 'Savepoint', tone: 'quiet' },
	KIND_RESTORED: { word: 'Restored', tone: 'quiet', isMinor: true },
};

export function kindOf(event: JobEventJson): Kind {
	return kinds[event.kind ?? 'KIND_UNSPECIFIED'] ?? kinds.KIND_UNSPECIFIED;
}

export const majorKinds = (Object.keys(kinds) as JobEvent_KindJson[]).filter(
	(kind) => kind !== 'KIND_UNSPECIFIED' && !kinds[kind].isMinor,
);

/** Equal events, of which the latest stands for all. */
export interface Fold {
	id: string;
	latest: JobEventJson;
	earliest: JobEventJson;
	count: number;
}

/** Describes a fold. The numbers of the latest event would be wrong for the others. */
export function summaryOf({ latest, earliest, count }: Fold): string {
	const [summary, first] = [latest.summary ?? '', earliest.summary ?? ''];
	if (count === 1 || summary === first) return summary;
	const [from, to] = [first, summary].map((text) => /\d+/.exec(text)?.[0]);
	switch (latest.kind) {
		case 'KIND_RESTARTED':
			return 'the job has restarted';
		case 'KIND_RESTORED':
			return from === to ? `resumed from checkpoint ${to}` : 'resumed from a checkpoint';
		default:
			return summary.replace(/^checkpoint \d+/, 'a checkpoint');
	}
}

/** Says where an event has happened and who has caused it, as far as its summary does not. */
export function circumstances({ summary = '', node, caller }: JobEventJson): string {
	const namesNode = ` ${summary} `.includes(` node ${node} `);
	return [node && !namesNode && `on node ${node}`, caller && `by ${caller}`].filter(Boolean).join(', ');
}

const recurring: JobEventJson['kind'][] = ['KIND_FAILED', 'KIND_CHECKPOINT_FAILED', 'KIND_RESTARTED', 'KIND_RESTORED'];

/**
 * Folds equal failures, and the restarts between them, until another kind of event comes between. Numbers do not count,
 * since errors have those of attempts and checkpoints. Events and folds are in the order latest first.
 */
export function fold(events: JobEventJson[]): Fold[] {
	const folds: Fold[] = [];
	const open = new Map<string, Fold>();
	const ids = identities(events.map(({ time }) => time));
	events.forEach((event, i) => {
		const likeness = [event.kind, event.step, event.summary, event.detail].join().replace(/[\d.]+/g, '');
		const id = ids[i] ?? '';
		const equal = open.get(likeness);
		if (equal) {
			Object.assign(equal, { id, earliest: event, count: equal.count + 1 });
			return;
		}
		const made = { id, latest: event, earliest: event, count: 1 };
		folds.push(made);
		if (recurring.includes(event.kind)) open.set(likeness, made);
		else if (!kindOf(event).isMinor) open.clear();
	});
	return folds;
}
