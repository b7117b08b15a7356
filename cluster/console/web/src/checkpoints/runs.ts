import { call } from '../lib/api';
import { num, subtaskName, unix } from '../lib/format';
import type { CheckpointRunJson, ListCheckpointRunsResponseJson } from '../schema/node/v1/history_pb';

const kept = 1000;

/** The phases of a checkpoint in their order, each with a color of app.css. */
export const phases = [
	{ name: 'align', field: 'alignNanos', color: 'var(--edge)' },
	{ name: 'persist', field: 'persistNanos', color: 'var(--accent)' },
	{ name: 'commit', field: 'commitNanos', color: 'var(--accent-light)' },
] as const;

/** Returns the whole time of a checkpoint in nanoseconds. */
export function took(run: CheckpointRunJson): number {
	return phases.reduce((sum, { field }) => sum + num(run[field]), 0);
}

export function hasFailed(run: CheckpointRunJson): boolean {
	return run.outcome === 'OUTCOME_FAILED';
}

/** Names the part of a checkpoint that took longest. */
export function slowestPart({ slowest: part }: CheckpointRunJson): string {
	if (!part) return '';
	if (part.step) return `${part.phase}: sink ${subtaskName(part.step, part.subtask)}`;
	return `${part.phase}: ${part.vertex ? subtaskName(part.vertex, part.subtask) : 'the manifest'}`;
}

/** Reads the latest thousand checkpoints once, and after that only those that are new. */
export async function readRuns(
	name: string,
	signal: AbortSignal,
	previous: ListCheckpointRunsResponseJson | undefined,
): Promise<ListCheckpointRunsResponseJson> {
	const read = (limit: number) => call('HistoryService/ListCheckpointRuns', { name, limit }, { signal });
	if (!previous?.runs) return read(kept);

	const latest = await read(20);
	const since = unix(latest.runs?.at(-1)?.started);
	const overlaps = since <= unix(previous.runs[0]?.started);
	if (!overlaps || latest.warnings?.length !== previous.warnings?.length) return read(kept);
	const earlier = previous.runs.filter(({ started }) => unix(started) < since);
	return { ...latest, runs: [...(latest.runs ?? []), ...earlier].slice(0, kept) };
}
