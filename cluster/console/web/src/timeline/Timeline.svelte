<!-- @component What has happened: figures, verdicts and events on one axis of time. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { call } from '../lib/api';
	import { clock, date, dateTime, iso, unix } from '../lib/format';
	import { readHistory, type History } from '../lib/history';
	import { poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import { labelOf, stepsOf, vertexOf } from '../overview/plan';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import type { JobEventJson } from '../schema/node/v1/history_pb';
	import Band from './Band.svelte';
	import type { Axis } from './chart';
	import Chart from './Chart.svelte';
	import { kindOf, majorKinds } from './events';
	import Events from './Events.svelte';
	import Log from './Log.svelte';
	import { chartsOf, seriesFor } from './panels';
	import Tuner from './Tuner.svelte';

	const { job }: { job: Job } = $props();

	const periods = { '15m': 900, '1h': 3600, '6h': 21600, '24h': 86400, '7d': 604800, '30d': 2592000 };
	const last = $derived(Object.entries(periods).find(([name]) => name === view.get('last')) ?? (['15m', 900] as const));
	const zoom = $derived.by(() => {
		const [from, to] = [view.time('from'), view.time('to')];
		return from && to ? { from, to } : undefined;
	});

	const plan = $derived(job.plan.data?.plan);
	const step = $derived(view.get('step'));
	const steps = $derived.by(() => {
		if (step === undefined) return [];
		const vertex = vertexOf(plan, step);
		return vertex ? stepsOf(plan, vertex).map(({ name = '' }) => name) : [step];
	});

	interface Shown {
		history: History;
		steps: string[];
		events: JobEventJson[];
	}
	const shown = poll(
		() => ({ steps, period: zoom ?? { lastNanos: `${last[1]}000000000` } }),
		async ({ steps, period }, signal, previous: Shown | undefined): Promise<Shown> => {
			const request = { name: job.name, series: seriesFor(steps), points: 450, ...period };
			const history = await readHistory(request, signal, previous?.history);
			if (history.isEmpty) return { history, steps, events: [] };
			const marks = { name: job.name, from: iso(history.from), to: iso(history.to), kinds: majorKinds, limit: 1000 };
			const { events = [] } = await call('HistoryService/ListEvents', marks, { signal });
			return { history, steps, events };
		},
		{ keep: true, every: ({ history }) => 1000 * Math.min(30, history.step || 2) },
	);

	const history = $derived(shown.data?.history);
	const charts = $derived(shown.data ? chartsOf(shown.data.history, shown.data.steps) : []);
	const axis: Axis | undefined = $derived(
		history && {
			from: history.from,
			to: history.to,
			times: history.times,
			gaps: (history.response.gaps ?? []).map(({ from, to }) => ({ from: unix(from), to: unix(to) })),
			marks: (shown.data?.events ?? []).map((event) => {
				const { tone } = kindOf(event);
				return { time: unix(event.time), color: tone === 'quiet' ? '--edge' : `--${tone}` };
			}),
		},
	);
	const span = $derived(
		history && !history.isEmpty
			? `${dateTime(history.from)} to ${date(history.from) === date(history.to) ? clock(history.to) : dateTime(history.to)}`
			: '',
	);
	let hovered = $state<number>();

	function onzoom(from: number, to: number) {
		view.go(view.with({ from: iso(Math.floor(from)), to: iso(Math.max(Math.ceil(to), Math.floor(from) + 5)) }));
	}

	function onpick(time: number) {
		view.go(view.to('overview', { at: iso(Math.round(time)), step }));
	}
</script>

<div class="stack timeline">
	<Card title="Timeline" note={span}>
		{#snippet tools()}
			<select
				aria-label="Figures of"
				value={steps[0] ?? ''}
				onchange={(event) => view.go(view.with({ step: event.currentTarget.value || undefined }))}
			>
				<option value="">Whole job</option>
				{#each plan?.vertices ?? [] as vertex (vertex.name)}
					<option value={stepsOf(plan, vertex)[0]?.name}>{labelOf(plan, vertex.name)}</option>
				{/each}
			</select>
			<nav class="segments" aria-label="Period">
				{#each Object.keys(periods) as name (name)}
					<a href={view.with({ last: name, from: undefined, to: undefined })} aria-current={!zoom && name === last[0]}>
						{name}
					</a>
				{/each}
			</nav>
		{/snippet}
		<Problem of={shown} warnings={history?.response.warnings} />
		{#if history?.isEmpty}
			<p class="empty">
				{#if history.response.first}
					There are no samples in this period. The history lasts from {dateTime(history.response.first)} to
					{dateTime(history.response.last)}.
				{:else}
					The job has no history yet.
				{/if}
			</p>
		{:else if history && axis}
			<Band
				{axis}
				verdicts={history.response.verdicts ?? []}
				events={shown.data?.events ?? []}
				cursor={axis.times[hovered ?? -1]}
			/>
			{#each charts as chart, i (chart.title)}
				<Chart {...chart} {axis} group="timeline" hasTimes={i === charts.length - 1} bind:hovered {onzoom} {onpick} />
			{/each}
			<p class="dim hint">Click to see the job as it was. Drag to zoom in.</p>
		{/if}
	</Card>

	<div class="columns">
		{#if history}
			<Events {job} period={zoom ?? { from: history.isEmpty ? undefined : iso(history.to - last[1]) }} />
		{/if}
		<Log {job} />
	</div>
	{#if job.isRunning}<Tuner {job} />{/if}
</div>

<style>
	.timeline {
		--caption: 176px;
	}

	select {
		max-width: 240px;
	}

	.hint {
		padding: 0 16px 8px;
		font-size: 12px;
		text-align: right;
	}
</style>
