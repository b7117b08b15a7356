<!-- @component The vertices of the plan with their load, rates on the edges, and the path to the cause. -->
<script lang="ts">
	import { tick, untrack } from 'svelte';
	import { num, percent, rate, shorten } from '../lib/format';
	import { causeOf, troubleOf } from '../lib/verdict';
	import { view } from '../lib/view';
	import type { GetPlanResponseJson, OverviewJson } from '../schema/node/v1/console_pb';
	import { namedStepsOf, stepsOf } from './plan';

	const { plan: response, overview }: { plan: GetPlanResponseJson; overview: OverviewJson } = $props();

	// The measures for which the server's layout has room.
	const padding = 8;
	const lineHeight = 18;
	const letterWidth = 7;
	const margin = 12;

	const { plan, layout } = $derived(response);
	const cause = $derived(causeOf(overview));
	const selected = $derived(view.get('step'));

	const boxes = $derived(
		(plan?.vertices ?? []).map((vertex, i) => {
			const { x = 0, y = 0, width = 0, height = 0 } = layout?.boxes?.[i] ?? {};
			const steps = stepsOf(plan, vertex);
			const has = (step: string | undefined) => steps.some(({ name }) => name === step);
			const figures = overview.vertices?.find(({ name }) => name === vertex.name);
			const isCause = cause !== undefined && (cause.vertex === vertex.name || has(cause.step));
			return { x, y, width, height, vertex, steps, figures, isCause, isSelected: has(selected) };
		}),
	);

	const lines = $derived(
		(plan?.edges ?? []).map((edge, i) => {
			const [from, to] = [edge.from, edge.to].map((end) => plan?.vertices?.[num(end)]?.name);
			// Two vertices may have several edges. Figures of the past may be those of another plan.
			const figures = [overview.edges?.[i], ...(overview.edges ?? [])].find((e) => e && e.from === from && e.to === to);
			const isOnPath = cause?.path?.some((name, j, path) => name === from && path[j + 1] === to);
			return { ...layout?.lines?.[i], edge, figures, isOnPath };
		}),
	);

	const width = $derived(num(layout?.width) + 2 * margin);
	const height = $derived(num(layout?.height) + 2 * margin);

	/** Returns the kind of a step if it has room beside the name. */
	function kindBeside(name = '', kind = '', width: number): string {
		const room = Math.floor((width - 24) / letterWidth) - name.length - 1;
		return room < 4 || kind === name ? '' : shorten(kind, room);
	}

	// A wide graph scrolls once to the step of interest. After that the reader decides.
	let frame: HTMLElement;
	const focus = $derived((boxes.find((b) => b.isSelected) ?? boxes.find((b) => b.isCause))?.vertex.name);
	let isMoved = false;
	$effect(() => {
		const box = untrack(() => boxes).find((b) => b.vertex.name === focus);
		if (!box || isMoved) return;
		const scale = frame.scrollWidth / untrack(() => width);
		frame.scrollLeft = scale * (box.x + box.width / 2) - frame.clientWidth / 2;
		frame.scrollTop = scale * (box.y + box.height / 2) - frame.clientHeight / 2;
		isMoved = true;
	});

	// Until the reader zooms, the graph fills the frame as far as its type stays readable.
	const [leastScale, mostScale, frameHeight] = [0.85, 1.2, 440];
	let frameWidth = $state(0);
	let zoom = $state<number>();
	const fit = $derived(Math.min((frameWidth - 10) / width, frameHeight / height, mostScale));

	/** Sets the scale, and keeps the middle of the frame in its place. */
	async function zoomTo(scale: number) {
		const x = (frame.scrollLeft + frame.clientWidth / 2) / frame.scrollWidth;
		const y = (frame.scrollTop + frame.clientHeight / 2) / frame.scrollHeight;
		zoom = Math.min(Math.max(scale, Math.min(fit, leastScale)), 2.5);
		await tick();
		frame.scrollLeft = x * frame.scrollWidth - frame.clientWidth / 2;
		frame.scrollTop = y * frame.scrollHeight - frame.clientHeight / 2;
	}

	const scale = $derived(zoom ?? Math.min(Math.max((frameWidth - 10) / width, leastScale), mostScale));
	const zooms = [
		{ keys: ['-'], sign: '−', label: 'Zoom out', run: () => zoomTo(scale / 1.25) },
		{ keys: ['+', '='], sign: '+', label: 'Zoom in', run: () => zoomTo(scale * 1.25) },
		{ keys: ['0'], sign: 'Fit', label: 'Fit the graph', run: () => zoomTo(fit) },
	];

	function onkeydown({ key, ctrlKey, metaKey, altKey, target }: KeyboardEvent) {
		if (ctrlKey || metaKey || altKey || !frame.parentElement?.contains(target as Node)) return;
		void zooms.find(({ keys }) => keys.includes(key))?.run();
	}
</script>

<svelte:window {onkeydown} />

<div class="graph">
	{#if zoom !== undefined || (frameWidth > 0 && fit < 1)}
		<div class="zoom" role="group" aria-label="Zoom">
			{#each zooms as { keys, sign, label, run } (label)}
				<button class="small" aria-label={label} aria-keyshortcuts={keys[0]} title="{label} ({keys[0]})" onclick={run}>
					{sign}
				</button>
			{/each}
		</div>
	{/if}
	<div bind:this={frame} bind:offsetWidth={frameWidth} class="frame {troubleOf(overview)}">
		<svg
			viewBox="{-margin} {-margin} {width} {height}"
			style:width={zoom === undefined ? undefined : `${zoom * width}px`}
			style:min-width="{(zoom ?? leastScale) * width}px"
			style:max-width="{(zoom ?? mostScale) * width}px"
			role="group"
			aria-label="Graph of the flow"
		>
			{#each lines as { path, points, isOnPath }, i (i)}
				{const end = $derived(points?.at(-1))}
				<g class={['edge', { path: isOnPath }]}>
					<path d={path} data-testid="edge" />
					<path class="tip" d="M{num(end?.x)} {num(end?.y)}l-7 -3.5v7z" />
				</g>
			{/each}
			{#each lines as { label, edge, figures, isOnPath }, i (i)}
				<text class={['label', { path: isOnPath }]} x={num(label?.x)} y={num(label?.y) + 4}>
					<title>{edge.partitioning}</title>
					{figures && overview.measuredSeconds ? rate(figures.perSecond) : edge.partitioning}
				</text>
			{/each}
			{#each boxes as { x, y, width, height, vertex, steps, figures, isCause, isSelected } (vertex.name)}
				{const bar = $derived(width - 24)}
				<a
					href={view.with({ step: (isCause && cause?.step) || steps[0]?.name })}
					aria-current={isSelected}
					class={{ cause: isCause }}
					data-testid={isCause ? 'cause' : 'vertex'}
				>
					<g transform="translate({x} {y})">
						<rect class="box" {width} {height} rx="8" />
						{#each namedStepsOf(plan, vertex) as { name, kind, parts }, i (name)}
							{const y = $derived(padding + lineHeight * i + 13)}
							<text class={['name', { toned: parts.includes(cause?.step) }]} x="12" {y}>
								<title>{name}: {kind}</title>{shorten(name, 32)}
							</text>
							<text class="small" x={width - 12} {y} text-anchor="end">{kindBeside(name, kind, width)}</text>
						{/each}
						<rect class="track" x="12" y={height - 31} width={bar} height="4" rx="2" />
						{#if figures && !figures.ended}
							{const busy = $derived(bar * Math.min(1, num(figures.busy)))}
							{const both = $derived(Math.min(bar, busy + bar * num(figures.blocked)))}
							<rect class="blocked" x="12" y={height - 31} width={both} height="4" rx="2" />
							<rect class="busy" x="12" y={height - 31} width={busy} height="4" rx="2" />
						{/if}
						<text class="small" x="12" y={height - 11}>
							{#if figures?.ended}
								input has ended
							{:else if figures && overview.measuredSeconds}
								busy {percent(figures.busy)}{num(figures.blocked) >= 0.005
									? ` · blocked ${percent(figures.blocked)}`
									: ''}
							{/if}
						</text>
						<text class="small" x={width - 12} y={height - 11} text-anchor="end">
							×{figures?.parallelism ?? vertex.parallelism}
						</text>
					</g>
				</a>
			{/each}
		</svg>
	</div>
</div>

<style>
	.graph {
		position: relative;
	}

	.zoom {
		position: absolute;
		top: 8px;
		right: 20px;
		display: flex;
		gap: 4px;
	}

	.zoom + .frame {
		padding-top: 30px;
	}

	.frame {
		max-height: 480px;
		overflow: auto;
		padding: 8px 4px;
		border-block: 1px solid var(--line);
		background: radial-gradient(var(--line) 1px, transparent 0) 0 0 / 16px 16px;
	}

	.graph:last-child .frame {
		border-bottom: 0;
	}

	svg {
		display: block;
		width: 100%;
		margin: 0 auto;
	}

	a {
		outline: none;
		text-decoration: none;
	}

	text {
		fill: currentColor;
		color: var(--ink);
	}

	.name {
		font-size: 12px;
		font-weight: 550;
	}

	.toned {
		color: var(--tone);
	}

	text.small,
	.label {
		color: var(--dim);
		font-size: 10.5px;
	}

	.label {
		stroke: var(--card);
		stroke-width: 8;
		stroke-linejoin: round;
		paint-order: stroke;
		text-anchor: middle;
		font-weight: 500;
	}

	.box {
		fill: var(--card);
		stroke: var(--edge);
	}

	.cause .box {
		fill: var(--tone-soft);
		stroke: var(--tone);
		stroke-width: 1.5;
	}

	a:is(:hover, :focus-visible, [aria-current='true']) .box {
		stroke: var(--accent);
		stroke-width: 2;
	}

	.track {
		fill: var(--line);
	}

	.blocked {
		fill: var(--edge);
	}

	.busy {
		fill: var(--accent);
	}

	.cause .busy {
		fill: var(--tone);
	}

	.edge {
		color: var(--edge);
		fill: none;
		stroke: currentColor;
		stroke-width: 1.25;
	}

	.tip {
		fill: currentColor;
		stroke: none;
	}

	.path {
		color: var(--tone);
	}

	.edge.path {
		stroke-width: 2;
	}
</style>
