import { unix } from '../lib/format';
import type { VerdictSpanJson } from '../schema/node/v1/history_pb';

/**
 * Returns a function that gives IDs to the spans of each update. A span has the ID of one with its verdict that it
 * overlaps in the update before. Neither its index nor its times would do, since the period changes at both ends.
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
