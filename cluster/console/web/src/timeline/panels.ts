import { amount, bytes, duration, percent } from '../lib/format';
import type { History } from '../lib/history';
import type { SeriesKeyJson } from '../schema/node/v1/history_pb';
import { byteSteps, secondSteps, type Line, type Scale } from './chart';

/** A chart, and the series of the history that it draws. */
interface Panel {
	title: string;
	scale: Scale;
	lines: (Pick<Line, 'label' | 'color' | 'shape'> & { series: string })[];
	/** Set if it is left out while all its values are 0. */
	isRare?: boolean;
}

const amounts: Scale = { format: amount };
const shares: Scale = { format: percent, least: 1 };
const seconds: Scale = { format: duration, steps: secondSteps };
const sizes: Scale = { format: bytes, steps: byteSteps };

const first = (series: string, label: string) => ({ series, label, color: '--accent', shape: 'area' as const });
const second = (series: string, label: string) => ({ series, label, color: '--dim' });

const lag: Panel = { title: 'Lag', scale: seconds, lines: [first('lag', 'watermark')] };

const ofJob: Panel[] = [
	{ title: 'Records a second', scale: amounts, lines: [first('read', 'read'), second('written', 'written')] },
	lag,
	{ title: 'Backlog', scale: amounts, lines: [first('backlog', 'unread')] },
	{ title: 'Busy', scale: shares, lines: [first('busy', 'busiest subtask')] },
	{ title: 'Memory', scale: sizes, lines: [first('memory', 'in use'), second('state', 'state')] },
	{ title: 'State on disk', scale: sizes, lines: [first('state_disk', 'spilled')], isRare: true },
	{ title: 'Checkpoints', scale: seconds, lines: [first('checkpoint_duration', 'until durable')] },
	{ title: 'Dropped', scale: amounts, lines: [{ ...first('dropped', 'a second'), color: '--bad' }], isRare: true },
];

const ofVertex: Panel[] = [
	{ title: 'Records a second', scale: amounts, lines: [first('in', 'in'), second('out', 'out')] },
	lag,
	{ title: 'Busy', scale: shares, lines: [first('busy', 'busiest subtask'), second('mean_busy', 'mean')] },
	{ title: 'Blocked', scale: shares, lines: [first('blocked', 'busiest subtask')] },
	{ title: 'State', scale: sizes, lines: [first('state', 'in memory')], isRare: true },
	{ title: 'Subtasks', scale: amounts, lines: [first('parallelism', 'parallelism')] },
];

/** Returns the series to read for the steps of a vertex, or for the job if there are none. */
export function seriesFor(steps: string[]): SeriesKeyJson[] {
	if (steps.length > 0) return steps.map((step) => ({ name: '*', step }));
	return ofJob.flatMap(({ lines }) => lines.map(({ series }) => ({ name: series })));
}

/** Returns the charts of the steps of a vertex, or of the job if there are none. */
export function chartsOf(history: History, steps: string[]): { title: string; scale: Scale; lines: Line[] }[] {
	const chart = ({ title, scale, lines: wanted, isRare }: Panel, step: string | undefined) => {
		const lines = wanted.flatMap(({ series: name, ...line }, i): Line[] => {
			const series = history.series(name, step);
			const range = i === 0 && history.step > 1 && { min: series?.min, max: series?.max };
			return series ? [{ ...line, values: series.mean, ...range }] : [];
		});
		const isShown = isRare ? lines.some(({ values }) => values.some(Boolean)) : lines.length > 0;
		return isShown ? [{ title, scale, lines }] : [];
	};

	// Counters and gauges are those that the steps happen to have.
	const own = (history.response.series ?? []).flatMap(({ key: { name = '', step } = {} }) => {
		const [, kind, what] = /^(counter|gauge):(.*)$/s.exec(name) ?? [];
		const lines = [first(name, kind === 'counter' ? 'a second' : 'value')];
		return kind ? chart({ title: `${step}: ${what}`, scale: amounts, lines, isRare: true }, step) : [];
	});
	return [...(steps.length > 0 ? ofVertex : ofJob).flatMap((panel) => chart(panel, steps[0])), ...own];
}
