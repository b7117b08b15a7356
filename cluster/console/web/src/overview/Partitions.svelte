<!-- @component The partitions of a spatial step on its grid. The highest Y is at the top. -->
<script lang="ts">
	import { amount, count, num, percent, subtaskName } from '../lib/format';
	import type { GetVertexResponse_PartitionJson } from '../schema/node/v1/console_pb';
	import type { BalanceStats_GridJson } from '../schema/node/v1/stats_pb';

	const { grid, partitions }: { grid: BalanceStats_GridJson; partitions: GetVertexResponse_PartitionJson[] } = $props();

	const [columns, rows] = $derived([num(grid.columns), num(grid.rows)]);
	const tile = $derived(Math.min(410 / columns, 300 / rows));
	const [width, height] = $derived([tile * columns, tile * rows]);
	const xAt = (share: number) => amount(num(grid.minX) + share * (num(grid.maxX) - num(grid.minX)));
	const yAt = (share: number) => amount(num(grid.minY) + share * (num(grid.maxY) - num(grid.minY)));

	const areas = $derived(
		partitions.map(({ area = {}, subtask, host }) => {
			const [left, bottom, wide, high] = [num(area.column), num(area.row), num(area.columns), num(area.rows)];
			const owner = subtaskName('', subtask);
			const box = { x: tile * left, y: height - tile * (bottom + high), width: tile * wide, height: tile * high };
			const fits = (label: string) => box.width > 6.5 * label.length + 4 && box.height > 14;
			return {
				box,
				density: num(area.load) / (wide * high),
				label: [`${owner} ${percent(area.load)}`, owner].find(fits),
				title:
					`x ${xAt(left / columns)} to ${xAt((left + wide) / columns)}, ` +
					`y ${yAt(bottom / rows)} to ${yAt((bottom + high) / rows)}: subtask ${owner}${host ? ` on ${host}` : ''}, ` +
					`busy ${percent(area.load)}, ${count(area.points, 'point')}, ${count(area.queries, 'query', 'queries')}`,
			};
		}),
	);
	const densest = $derived(Math.max(...areas.map(({ density }) => density)) || 1);
</script>

<figure class="padded">
	<svg viewBox="-44 -8 {width + 60} {height + 28}" style:max-width="{width + 60}px" role="img" aria-label="Partitions">
		{#each areas as { box, density, label, title }, i (i)}
			<rect {...box} fill-opacity={0.04 + 0.5 * Math.sqrt(density / densest)}><title>{title}</title></rect>
			{#if label}<text class="label" x={box.x + box.width / 2} y={box.y + box.height / 2 + 4}>{label}</text>{/if}
		{/each}
		{#each [0, 0.25, 0.5, 0.75, 1] as share (share)}
			<text x={share * width} y={height + 15} text-anchor="middle">{xAt(share)}</text>
			<text x="-6" y={(1 - share) * height + 4} text-anchor="end">{yAt(share)}</text>
		{/each}
	</svg>
	<figcaption class="dim">
		{columns} by {rows} tiles. A partition shows its subtask, and the share of that subtask's time that it takes.
	</figcaption>
</figure>

<style>
	svg {
		display: block;
		margin: 0 auto;
	}

	rect {
		fill: var(--accent);
		stroke: var(--edge);
	}

	text {
		fill: var(--dim);
		font-size: 11px;
	}

	.label {
		fill: var(--ink);
		text-anchor: middle;
		pointer-events: none;
	}

	figcaption {
		font-size: 12px;
	}
</style>
