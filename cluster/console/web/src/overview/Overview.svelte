<!-- @component Is the job well, and why not: now, or at a time in the past. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { dateTime, duration, iso, unix } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Events from '../timeline/Events.svelte';
	import Details from './Details.svelte';
	import Graph from './Graph.svelte';
	import Script from './Script.svelte';
	import StepPanel from './StepPanel.svelte';
	import Tiles from './Tiles.svelte';
	import Verdict from './Verdict.svelte';
	import Vertices from './Vertices.svelte';

	const { job }: { job: Job } = $props();

	const at = $derived(view.time('at'));
	const past = watch('ConsoleService/GetOverview', () => (at ? { name: job.name, at } : undefined), {
		every: Infinity,
	});
	const overview = $derived(at ? past.data?.overview : job.overview);
	const isLive = $derived(!at && job.isRunning);
	const hasFigures = $derived(overview?.verdict !== 'VERDICT_STANDING_BY');
	const step = $derived(view.get('step'));
	const script = $derived(at ? undefined : job.script); // it may have been another one then
	const around = (time: string) => view.to('timeline', { from: iso(unix(time) - 300), to: iso(unix(time) + 300) });
</script>

{#if at}
	<div class="card row past">
		<span>This is the job as it was at <strong>{dateTime(at)}</strong>.</span>
		<a class="button small push" href={around(at)}>Timeline</a>
		<a class="button small" href={view.with({ at: undefined })}>Back to now</a>
	</div>
	<Problem of={past} />
{/if}

{#if overview}
	<Verdict {overview} resume={at ? undefined : job.resubmission} />
	{#if hasFigures}<Tiles {job} {overview} {at} />{/if}
	<div class={['split', { open: step !== undefined }]}>
		<div class="stack">
			{#if job.plan.data?.layout}
				<Card
					title="Flow"
					note={isLive && overview.measuredSeconds ? `over the last ${duration(overview.measuredSeconds)}` : ''}
				>
					{#snippet tools()}
						{#if overview.vertices}
							<p class="legend">
								<span><span class="swatch busy"></span>busy: at work</span>
								<span><span class="swatch blocked"></span>blocked: waits for the next step</span>
							</p>
						{/if}
					{/snippet}
					<Graph plan={job.plan.data} {overview} />
					{#if overview.vertices && hasFigures}<Vertices {overview} plan={job.plan.data.plan} />{/if}
				</Card>
			{:else if job.isRunning}
				<Problem of={job.plan} />
			{/if}
			{#if script}<Script {script} plan={job.plan.data?.plan} />{/if}
			<div class="columns">
				<Events {job} period={{ to: at }} brief />
				<Details {job} />
			</div>
		</div>
		{#if step !== undefined}
			{#key step}<StepPanel {job} {step} {isLive} />{/key}
		{/if}
	</div>
{/if}

<style>
	.past {
		padding: 8px 16px;
		border-color: var(--accent-light);
		background: var(--accent-soft);
	}

	.split {
		display: grid;
		grid-template-columns: minmax(0, 1fr);
		align-items: start;
		gap: var(--gap);
	}

	@media (min-width: 1100px) {
		.open {
			grid-template-columns: minmax(0, 1fr) 500px;
		}
	}

	.busy {
		color: var(--accent);
	}

	.blocked {
		color: var(--edge);
	}
</style>
