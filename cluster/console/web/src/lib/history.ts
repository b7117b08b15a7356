import type { ReadHistoryRequestJson, ReadHistoryResponseJson } from '../schema/node/v1/history_pb';
import { call } from './api';
import { iso, num, unix } from './format';

/** A value for each point; null in a gap. */
export type Values = (number | null)[];

export interface Series {
	min: Values;
	mean: Values;
	max: Values;
}

/** A period of the history of a job. Times are in seconds since 1970. */
export class History {
	readonly step: number;
	readonly from: number;
	readonly to: number;
	/** The middle of each point. */
	readonly times: number[];

	constructor(readonly response: ReadHistoryResponseJson) {
		this.step = num(response.stepNanos) / 1e9;
		this.from = unix(response.start);
		this.times = (response.samples ?? []).map((_, i) => this.from + (i + 0.5) * this.step);
		this.to = this.from + this.times.length * this.step;
	}

	get isEmpty(): boolean {
		return !this.response.samples?.some((n) => n > 0);
	}

	/** Returns a figure, or undefined if it has no sample in the period. */
	series(name: string, step = ''): Series | undefined {
		const s = this.response.series?.find(({ key }) => key?.name === name && (key.step ?? '') === step);
		const values = (all: (number | string)[] = []) => all.map((v) => (typeof v === 'number' ? v : null));
		return s && { min: values(s.min), mean: values(s.mean), max: values(s.max) };
	}
}

/** Reads a period. If the history begins within it, only the rest is read, so that a young job fills its charts. */
export async function readHistory(
	request: ReadHistoryRequestJson,
	signal: AbortSignal,
	previous: History | undefined,
): Promise<History> {
	const read = async (q: ReadHistoryRequestJson) =>
		new History(await call('HistoryService/ReadHistory', q, { signal }));
	const known = previous ?? (await read(request));
	const first = unix(known.response.first);
	const end = unix(request.to ?? known.response.last);
	if (request.from === undefined && end - first < num(request.lastNanos) / 1e9) {
		return read({ ...request, from: iso(Math.min(first, end - 10)), lastNanos: undefined });
	}
	return previous ? read(request) : known;
}
