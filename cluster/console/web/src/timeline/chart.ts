import uPlot from 'uplot';
import { clock, date, inUTC } from '../lib/format';
import type { Values } from '../lib/history';

/** Pixels to the left and right of the plot. The band above the charts has the same. */
export const inset = { left: 60, right: 16 };

export interface Line {
	label: string;
	values: Values;
	/** The range of the samples in each point, which is drawn around the line. */
	min?: Values;
	max?: Values;
	/** A color of app.css, such as "--accent". */
	color: string;
	/** A line without a shape is dashed, so that it hides no other. A joined line goes on through missing values. */
	shape?: 'area' | 'joined' | 'dots';
}

/** The axis of time that charts share, in seconds since 1970. */
export interface Axis {
	from: number;
	to: number;
	times: number[];
	/** Times of events, which are drawn as vertical lines. */
	marks: { time: number; color: string }[];
	/** Times without samples. No line is drawn through them, even if they are shorter than a point. */
	gaps: { from: number; to: number }[];
}

export interface Scale {
	format: (value: number) => string;
	/** The top of the axis is at least this. */
	least?: number;
	/** The distances that its ticks may have, if not powers of ten and their halves. */
	steps?: number[];
}

export const byteSteps = Array.from({ length: 50 }, (_, i) => 2 ** i);
export const secondSteps = [
	...[1e-4, 1e-3, 0.01, 0.1, 1].flatMap((s) => [s, 2 * s, 5 * s]),
	...[1, 60].flatMap((s) => [10 * s, 30 * s, 60 * s, 120 * s, 300 * s]),
	...[0.5, 1, 2, 5, 10, 30, 100, 365, 730, 1825, 3650, 18250, 36500].map((days) => days * 86400),
];

export interface Look {
	lines: Line[];
	scale: Scale;
	hasTimes: boolean;
	/** Charts of one group share their cursor. */
	group: string;
	axis: () => Axis;
	onhover: (index: number | undefined) => void;
	onzoom?: (from: number, to: number) => void;
}

/** Returns the columns that a chart with these lines draws. */
export function columns(axis: Axis, lines: Line[]): uPlot.AlignedData {
	const ranged = lines.filter((line) => line.min);
	return [axis.times, ...lines.map((line) => line.values), ...ranged.flatMap(({ max = [], min = [] }) => [max, min])];
}

/** Returns the options of a chart, in the colors of the present theme. */
export function options({ lines, scale, hasTimes, group, axis, onhover, onzoom }: Look): uPlot.Options {
	const style = getComputedStyle(document.body);
	const color = (name: string) =>
		style
			.getPropertyValue(name)
			.trim()
			.replace(/^#(.)(.)(.)$/, '#$1$1$2$2$3$3');
	const labels = { font: `11px ${style.fontFamily}`, stroke: color('--dim'), ticks: { show: false } };
	const grid = { stroke: color('--line'), width: 1 };
	const ranged = lines.filter((line) => line.min);
	const hidden: uPlot.Series = { width: 0, points: { show: false } };

	return {
		width: 0,
		height: 0,
		padding: [8, inset.right, hasTimes ? 0 : 8, 0],
		legend: { show: false },
		tzDate: (s) => (inUTC() ? uPlot.tzDate(new Date(s * 1000), 'Etc/UTC') : new Date(s * 1000)),
		cursor: {
			y: false,
			points: { show: false },
			sync: { key: group, filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' } },
			drag: { x: Boolean(onzoom), dist: 6, setScale: false },
		},
		scales: {
			x: { range: () => [axis().from, axis().to] },
			y: { range: (_u, _min, max) => [0, Math.max(scale.least ?? 0, 1.05 * (max ?? 0)) || 1] },
		},
		axes: [
			{ ...labels, grid: { show: false }, size: hasTimes ? 24 : 0, space: 80, values: timeLabels(hasTimes) },
			{
				...labels,
				grid,
				size: inset.left,
				space: 24,
				...(scale.steps && { incrs: scale.steps }),
				values: (_, ticks) => ticks.map((t) => scale.format(t)),
			},
		],
		series: [
			{},
			...lines.map(({ color: name, shape }): uPlot.Series => ({
				stroke: color(name),
				width: shape === 'dots' ? 0 : 1.5,
				dash: shape ? undefined : [4, 4],
				fill: shape === 'area' ? `${color(name)}14` : undefined,
				spanGaps: shape === 'joined',
				points: {
					show: shape === 'dots',
					size: 4,
					fill: color(name),
					filter: shape === 'dots' ? undefined : lonePoints,
				},
			})),
			...ranged.flatMap(() => [hidden, hidden]),
		],
		bands: ranged.map((line, i) => {
			const upper = 1 + lines.length + 2 * i;
			return { series: [upper, upper + 1], fill: `${color(line.color)}30` };
		}),
		hooks: {
			draw: [(u) => drawOver(u, axis(), color)],
			setCursor: [(u) => onhover(u.cursor.idx ?? undefined)],
			setSelect: [
				(u) => {
					const { left, width } = u.select;
					if (width > 0) onzoom?.(u.posToVal(left, 'x'), u.posToVal(left + width, 'x'));
					u.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
				},
			],
		},
	};
}

function timeLabels(isShown: boolean): uPlot.Axis.Values {
	return (_u, ticks, _axis, _space, step) =>
		ticks.map((t) => {
			if (!isShown) return '';
			return clock(t) === '00:00:00' ? date(t) : clock(t).slice(0, step < 60 ? 8 : 5);
		});
}

/** Selects the points between two gaps, which no line would show. */
function lonePoints(u: uPlot, series: number): number[] {
	const values = u.data[series] as Values;
	const isMissing = (i: number) => (values[i] ?? null) === null;
	return [...values.keys()].filter((i) => !isMissing(i) && isMissing(i - 1) && isMissing(i + 1));
}

/** Draws the gaps and the marks. */
function drawOver(u: uPlot, axis: Axis, color: (name: string) => string) {
	const { ctx, bbox } = u;
	const x = (time: number) => Math.round(u.valToPos(Math.min(axis.to, Math.max(axis.from, time)), 'x', true));
	ctx.save();
	ctx.fillStyle = color('--inset');
	for (const { from, to } of axis.gaps) ctx.fillRect(x(from), bbox.top, Math.max(2, x(to) - x(from)), bbox.height + 1);
	ctx.globalAlpha = 0.5;
	for (const mark of axis.marks) {
		ctx.fillStyle = color(mark.color);
		ctx.fillRect(x(mark.time), 0, uPlot.pxRatio, bbox.top + bbox.height);
	}
	ctx.restore();
}
