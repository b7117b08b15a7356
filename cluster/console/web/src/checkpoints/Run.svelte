<!-- @component One checkpoint: its phases, its slowest part, and its size by step. -->
<script lang="ts">
	import { bytes, count, moment, nanos, num, percent } from '../lib/format';
	import Card from '../parts/Card.svelte';
	import type { CheckpointRunJson } from '../schema/node/v1/history_pb';
	import { hasFailed, phases, slowestPart, took } from './runs';

	const { run }: { run: CheckpointRunJson } = $props();

	const largest = $derived(num(run.sizes?.[0]?.bytes) || 1);
</script>

<Card
	title="{run.savepoint ? 'Savepoint' : 'Checkpoint'} {run.id}"
	note="{moment(run.started)}{run.node ? `, led by ${run.node}` : ''}"
>
	{#snippet tools()}
		{#if hasFailed(run)}
			<span class="pill bad">failed</span>
		{:else if run.outcome === 'OUTCOME_DURABLE'}
			<span class="pill warn" title="The next attempt commits its output.">durable</span>
		{:else}
			<span class="pill good">committed</span>
		{/if}
	{/snippet}
	<div class="padded stack">
		{#if run.failure}<p class="bad toned">{run.failure}</p>{/if}
		<div>
			<div class="phases">
				{#each phases as { field, color } (field)}
					<span style:flex-grow={num(run[field]) / (took(run) || 1)} style:background={color}></span>
				{/each}
			</div>
			<p class="legend">
				{#each phases as { name, field, color } (name)}
					<span><span class="swatch" style:color></span>{name} {nanos(run[field])}</span>
				{/each}
			</p>
		</div>
		<dl class="facts">
			{#if run.slowest}
				<dt>{hasFailed(run) ? 'Waited for' : 'Slowest'}</dt>
				<dd>{slowestPart(run)}, {nanos(run.slowest.tookNanos)}</dd>
			{/if}
			{#if !hasFailed(run)}
				<dt>Wrote</dt>
				<dd>{bytes(run.bytes)}, {count(run.entries, 'entry', 'entries')}</dd>
			{/if}
		</dl>
		{#if run.sizes}
			<div class="sizes">
				<h3 class="dim">Size by step</h3>
				{#each run.sizes as size, i (i)}
					<span class="cut" title={size.step}>{size.step}</span>
					<span class="size" style:width={percent(num(size.bytes) / largest)}></span>
					<span class="number">{bytes(size.bytes)}</span>
				{/each}
			</div>
		{/if}
	</div>
</Card>

<style>
	.phases {
		display: flex;
		height: 8px;
		margin-bottom: 6px;
		overflow: hidden;
		border-radius: 4px;
	}

	.sizes {
		display: grid;
		grid-template-columns: fit-content(40%) 1fr 5em;
		align-items: center;
		gap: 2px 12px;
	}

	h3 {
		grid-column: 1 / -1;
		font-weight: 400;
	}

	.size {
		min-width: 2px;
		height: 5px;
		border-radius: 3px;
		background: var(--accent);
	}
</style>
