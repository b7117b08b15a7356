<!-- @component The latest checkpoints with their phases and failures, their replicas, and those from which the job can resume. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { age, bytes, count, duration, exact, moment, nanos, none, num } from '../lib/format';
	import { poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Tile from '../parts/Tile.svelte';
	import Bars from './Bars.svelte';
	import Replicas from './Replicas.svelte';
	import Run from './Run.svelte';
	import Runs from './Runs.svelte';
	import { hasFailed, phases, readRuns, took } from './runs';
	import Stored from './Stored.svelte';

	const { job }: { job: Job } = $props();

	const list = poll(() => job.name, readRuns);
	const runs = $derived(list.data?.runs ?? []);
	const failed = $derived(runs.filter(hasFailed));
	const complete = $derived(runs.filter((run) => !hasFailed(run)));
	const durations = $derived(complete.map(took).sort((a, b) => a - b));
	const id = $derived(view.get('id'));
	const chosen = $derived(id === undefined ? runs[0] : runs.find((run) => run.id === id));
	const tiles = $derived(job.overview?.tiles ?? {});
</script>

<Problem of={list} warnings={list.data?.warnings} />
{#if runs.length > 0}
	<ul class="tiles">
		<Tile
			title="Latest"
			value={tiles.checkpointAgeSeconds === undefined ? none : age(tiles.checkpointAgeSeconds)}
			unit="ago"
			note={tiles.checkpointIntervalSeconds
				? `one every ${duration(tiles.checkpointIntervalSeconds)}`
				: `#${num(tiles.checkpoint)}`}
		/>
		<Tile
			title="Duration, with the commit"
			value={durations.length > 0 ? nanos(durations[durations.length >> 1]) : none}
			unit="median"
			note="longest {nanos(durations.at(-1))}"
		/>
		<Tile
			title="Size"
			value={bytes(complete[0]?.sizes?.reduce((sum, size) => sum + num(size.bytes), 0))}
			note="the latest wrote {bytes(complete[0]?.bytes)}"
		/>
		<Tile
			title="Failed"
			value={exact(failed.length)}
			unit="of {exact(runs.length)}"
			note={failed[0] ? `last at ${moment(failed[0].started)}` : `none since ${moment(runs.at(-1)?.started)}`}
			tone={failed[0] ? 'bad' : undefined}
			href={failed[0] && view.with({ show: 'failed', id: failed[0].id })}
		/>
	</ul>
	<Card title="Phases" note="of the latest {count(runs.length, 'checkpoint')}">
		{#snippet tools()}
			<p class="legend">
				{#each phases as { name, color } (name)}<span><span class="swatch" style:color></span>{name}</span>{/each}
				<span><span class="swatch bad toned"></span>failed</span>
			</p>
		{/snippet}
		<Bars {runs} {chosen} />
	</Card>
{/if}
<Replicas {job} />
<div class="split">
	{#if runs.length > 0}
		<Runs {runs} {chosen} />
	{:else if list.data}
		<p class="card empty">The history has no checkpoint of this job.</p>
	{/if}
	<div class="stack">
		{#if chosen}
			<Run run={chosen} />
		{:else if id !== undefined && list.data}
			<p class="card empty">Checkpoint {id} is not among the latest.</p>
		{/if}
		<Stored {job} />
	</div>
</div>

<style>
	.split {
		display: grid;
		grid-template-columns: minmax(0, 1fr);
		align-items: start;
		gap: var(--gap);
	}

	@media (min-width: 1100px) {
		.split {
			grid-template-columns: minmax(0, 1fr) 440px;
		}
	}
</style>
