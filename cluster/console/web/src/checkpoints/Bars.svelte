<!-- @component Checkpoints as bars of their phases, the latest on the right. -->
<script lang="ts">
	import { moment, nanos, num } from '../lib/format';
	import { view } from '../lib/view';
	import type { CheckpointRunJson } from '../schema/node/v1/history_pb';
	import { hasFailed, phases, took } from './runs';

	const { runs, chosen }: { runs: CheckpointRunJson[]; chosen: CheckpointRunJson | undefined } = $props();

	const [left, height] = [56, 150];
	let width = $state(0);
	let hovered = $state.raw<CheckpointRunJson>();

	const slot = $derived(Math.min(48, Math.max(0, width - left) / runs.length));
	const bar = $derived(slot > 3 ? slot * 0.75 : slot);
	const x = (i: number) => left + slot * (runs.length - 1 - i);
	// A checkpoint that has timed out would flatten all others.
	const most = $derived.by(() => {
		const complete = runs.filter((run) => !hasFailed(run));
		return Math.max(1, ...(complete.length > 0 ? complete : runs).map(took));
	});
	const y = (nanos: number) => height * (1 - nanos / most);

	const layers = $derived(
		phases.map(({ field, color }, p) => {
			const boxes = runs.map((run, i) => {
				const below = phases.slice(0, p).reduce((sum, phase) => sum + num(run[phase.field]), 0);
				return hasFailed(run) ? '' : `M${x(i)} ${y(below)}h${bar}V${y(below + num(run[field]))}h${-bar}z`;
			});
			return { color, path: boxes.join('') };
		}),
	);
	const failures = $derived(
		runs.map((run, i) => (hasFailed(run) ? `M${x(i)} 0h${Math.max(1.5, bar)}V${height}H${x(i)}z` : '')),
	);

	const at = (event: MouseEvent) => runs[runs.length - 1 - Math.floor((event.offsetX - left) / slot)];
	const marked = $derived(runs.findIndex(({ id }) => id === (hovered ?? chosen)?.id));
</script>

<div class="padded">
	<div bind:clientWidth={width}>
		<!-- The table below has the same links for the keyboard. -->
		<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
		<svg
			{width}
			height={height + 28}
			viewBox="0 -8 {width} {height + 28}"
			role="img"
			aria-label="Durations of the latest checkpoints"
			onpointermove={(event) => (hovered = at(event))}
			onpointerleave={() => (hovered = undefined)}
			onclick={(event) => view.go(view.with({ id: at(event)?.id }))}
		>
			<title>{hovered && `Checkpoint ${hovered.id} at ${moment(hovered.started)}: ${nanos(took(hovered))}`}</title>
			{#each [0, 0.5, 1] as share (share)}
				<path class="grid" d="M{left} {y(share * most)}H{width}" />
				<text x={left - 8} y={y(share * most) + 4} text-anchor="end">{nanos(share * most)}</text>
			{/each}
			{#if marked >= 0}<rect x={x(marked) - 2} y="-8" width={bar + 4} height={height + 12} rx="2" />{/if}
			{#each layers as { color, path } (color)}<path d={path} style:fill={color} />{/each}
			<path class="failed" d={failures.join('')} />
			<text x={left} y={height + 17}>{moment(runs.at(-1)?.started)}</text>
			{#if x(0) > left + 260}<text x={x(0) + bar} y={height + 17} text-anchor="end">
					{moment(runs[0]?.started)}
				</text>{/if}
		</svg>
	</div>
</div>

<style>
	div div {
		overflow: hidden;
	}

	svg {
		display: block;
		cursor: pointer;
	}

	svg > * {
		pointer-events: none;
	}

	text {
		fill: var(--dim);
		font-size: 11px;
	}

	rect {
		fill: var(--line);
	}

	.grid {
		stroke: var(--line);
	}

	.failed {
		fill: var(--bad);
	}
</style>
