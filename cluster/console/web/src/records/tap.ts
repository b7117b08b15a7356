import { call, type Request } from '../lib/api';
import { num } from '../lib/format';
import type { TappedRecordJson } from '../schema/node/v1/inspect_pb';

/** The number of records that the page keeps. */
const kept = 300;

/** A record, or the mark of a restart. */
export interface Row {
	record?: TappedRecordJson;
}

/** What a tap has delivered since it was opened. */
export interface Tapped {
	/** The latest first. */
	rows: Row[];
	cursor: string | undefined;
	shown: number;
	examined: number;
	passed: number;
	restarts: number;
	notes: string[];
}

/** Opens or renews a tap, and adds its new records. */
export async function tap(
	request: Request<'InspectService/Tap'>,
	signal: AbortSignal,
	previous: Tapped | undefined,
): Promise<Tapped> {
	const response = await call('InspectService/Tap', { ...request, cursor: previous?.cursor }, { signal });
	const fresh = (response.records ?? []).map((record) => ({ record })).reverse();
	return {
		rows: [...fresh, ...(response.restarted ? [{}] : []), ...(previous?.rows ?? [])].slice(0, kept),
		cursor: response.cursor,
		shown: num(previous?.shown) + fresh.length,
		examined: num(previous?.examined) + num(response.examined),
		passed: num(previous?.passed) + num(response.passed),
		restarts: num(previous?.restarts) + Number(response.restarted ?? false),
		notes: response.notes ?? [],
	};
}
