<!-- @component A small chart without axes. It begins at 0, and has gaps where values are missing. -->
<script lang="ts">
	import type { Values } from '../lib/history';

	const { values = [] }: { values?: Values } = $props();

	/** The stretches without a gap, as points in a box of 100 by 30. */
	const stretches = $derived.by(() => {
		const most = Math.max(...values.map((v) => v ?? 0)) || 1;
		const all: { x: number; y: number }[][] = [];
		values.forEach((v, i) => {
			if (v === null) return;
			if ((values[i - 1] ?? null) === null) all.push([]);
			all.at(-1)?.push({ x: (100 * i) / Math.max(1, values.length - 1), y: 29 - (26 * Math.max(0, v)) / most });
		});
		return all.map((points) => ({ points, line: `M${points.map(({ x, y }) => `${x} ${y}`).join('L')}h0` }));
	});
</script>

<svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true">
	<path class="area" d={stretches.map(({ points, line }) => `${line}V30H${points[0]?.x}z`).join('')} />
	<path class="line" d={stretches.map(({ line }) => line).join('')} />
</svg>

<style>
	svg {
		display: block;
		width: 100%;
		height: 30px;
		margin-top: 6px;
		overflow: visible;
		color: var(--tone, var(--accent));
	}

	.area {
		fill: currentColor;
		opacity: 0.09;
	}

	.line {
		fill: none;
		stroke: currentColor;
		stroke-width: 1.5;
		stroke-linecap: round;
		stroke-linejoin: round;
		vector-effect: non-scaling-stroke;
	}
</style>
