import { unix } from '../lib/format';
import type { VerdictSpanJson } from '../schema/node/v1/history_pb';

/**
 * Returns a function that gives spans IDs that last across updates. A span inherits the ID of a previous span that
 * overlaps it and has the same verdict. Indexes and times are no IDs, because both change as the timeline advances.
 */
export function spanTracker(): (spans: VerdictSpanJson[]) => { id: number; span: VerdictSpanJson }[] {
	let known: { id: number; span: VerdictSpanJson; label: string; from: number; to: number }[] = [];
	let next = 0;
	return (spans) => {
		const free = [...known];
		known = spans.map((span) => {
			const [label, from, to] = [[span.verdict, span.cause, span.step].join(), unix(span.from), unix(span.to)];
			const i = free.findIndex((old) => old.from < to && from < old.to && old.label === label);
			const [old] = i < 0 ? [] : free.splice(i, 1);
			return { id: old?.id ?? next++, span, label, from, to };
		});
		return known;
	};
}
