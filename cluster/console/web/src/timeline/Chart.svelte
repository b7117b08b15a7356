<!-- @component Lines over time, with their values at the cursor or at the end. -->
<script lang="ts">
	import { untrack } from 'svelte';
	import { MediaQuery } from 'svelte/reactivity';
	import uPlot from 'uplot';
	import 'uplot/dist/uPlot.min.css';
	import { inUTC, none } from '../lib/format';
	import { columns, options, type Axis, type Line, type Scale } from './chart';

	interface Props {
		title: string;
		lines: Line[];
		scale: Scale;
		axis: Axis;
		group: string;
		hasTimes: boolean;
		/** The index of the point at the cursor. */
		hovered?: number;
		onzoom?: (from: number, to: number) => void;
		onpick?: (time: number) => void;
	}
	let { title, lines, scale, axis, group, hasTimes, hovered = $bindable(), onzoom, onpick }: Props = $props();

	const isDark = new MediaQuery('prefers-color-scheme: dark');
	let holder: HTMLElement;
	let width = $state(0);
	let plot = $state.raw<uPlot>();

	// A plot is made again only if its options change, so that a cursor and a drag outlast new data.
	const look = $derived([isDark.current, inUTC(), hasTimes, ...lines.map((l) => l.label + Boolean(l.min))].join());
	$effect(() => {
		void look;
		const made = untrack(() => {
			const onhover = (index: number | undefined) => (hovered = index);
			const all = options({ lines, scale, hasTimes, group, axis: () => axis, onhover, onzoom });
			return new uPlot(all, columns(axis, lines), holder);
		});
		// uPlot holds back the click that ends a drag.
		made.over.addEventListener('click', (event) => onpick?.(made.posToVal(event.offsetX, 'x')));
		plot = made;
		return () => made.destroy();
	});
	$effect(() => plot?.setSize({ width, height: hasTimes ? 98 : 82 }));
	$effect(() => plot?.setData(columns(axis, lines)));

	function shown({ values }: Line): string {
		const value = hovered === undefined ? values.findLast((v) => v !== null) : values[hovered];
		return typeof value === 'number' ? scale.format(value) : none;
	}
</script>

<figure data-testid="chart" aria-label={title}>
	<figcaption>
		<h3>{title}</h3>
		{#each lines as line (line.label)}
			<p>
				<span class="dim cut"><span class="swatch" style:color="var({line.color})"></span>{line.label}</span>
				<span>{shown(line)}</span>
			</p>
		{/each}
	</figcaption>
	<div bind:this={holder} bind:clientWidth={width} class={{ picks: onpick }}></div>
</figure>

<style>
	figure {
		display: grid;
		grid-template-columns: var(--caption) minmax(0, 1fr);
		border-top: 1px solid var(--line);
	}

	figcaption {
		padding: 8px 4px 0 16px;
	}

	p {
		display: flex;
		justify-content: space-between;
		gap: 6px;
		font-size: 12px;
		white-space: nowrap;
	}

	div {
		overflow: hidden;
	}

	.picks :global(.u-over) {
		cursor: crosshair;
	}

	div :global(.u-cursor-x) {
		border-right: 1px solid var(--dim);
	}

	div :global(.u-select) {
		background: color-mix(in srgb, var(--accent) 20%, transparent);
	}

	@media (max-width: 860px) {
		figure {
			grid-template-columns: minmax(0, 1fr);
		}

		figcaption {
			display: flex;
			flex-wrap: wrap;
			align-items: baseline;
			gap: 0 14px;
		}
	}
</style>
