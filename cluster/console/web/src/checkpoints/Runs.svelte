<!-- @component Checkpoints as a table. -->
<script lang="ts">
	import { bytes, moment, nanos, none } from '../lib/format';
	import { identities } from '../lib/identities';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Pager from '../parts/Pager.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { CheckpointRunJson } from '../schema/node/v1/history_pb';
	import { hasFailed, slowestPart, took } from './runs';

	const { runs, chosen }: { runs: CheckpointRunJson[]; chosen: CheckpointRunJson | undefined } = $props();

	const size = 50;
	let offset = $state(0);
	const show = $derived(view.get('show'));
	const listed = $derived.by(() => {
		if (show === 'slowest') return runs.toSorted((a, b) => took(b) - took(a));
		return show === 'failed' ? runs.filter(hasFailed) : runs;
	});
	const page = $derived(listed.slice(offset, offset + size));
	const ids = $derived(identities(page.map(({ id }) => id)));
</script>

<Card title="Checkpoints">
	{#snippet tools()}
		<nav class="segments" aria-label="Selection">
			{#each [['Latest'], ['Slowest', 'slowest'], ['Failed', 'failed']] as [title, name] (title)}
				<a href={view.with({ show: name })} aria-current={name === show} onclick={() => (offset = 0)}>{title}</a>
			{/each}
		</nav>
	{/snippet}
	<Scroll label="List of checkpoints" height="400px">
		<table>
			<thead>
				<tr>
					<th>Number</th><th>Began</th><th class="number">Took</th><th class="number">Wrote</th><th>
						Slowest part, or failure
					</th>
				</tr>
			</thead>
			<tbody>
				{#each page as run, i (ids[i])}
					<tr class={{ selected: run.id === chosen?.id }} data-testid="checkpoint">
						<th scope="row">
							<a href={view.with({ id: run.id })}>#{run.id}</a>
							{#if run.savepoint}<span class="pill quiet">savepoint</span>{/if}
						</th>
						<td class="dim">{moment(run.started)}</td>
						<td class="number">{nanos(took(run))}</td>
						<td class="number">{hasFailed(run) ? none : bytes(run.bytes)}</td>
						<td class="cut part">
							{#if hasFailed(run)}<span class="pill bad">failed</span> {run.failure}{:else}{slowestPart(run)}{/if}
						</td>
					</tr>
				{/each}
			</tbody>
		</table>
		{#if listed.length === 0}<p class="empty">None of them has failed.</p>{/if}
	</Scroll>
	<Pager bind:offset {size} total={listed.length} />
</Card>

<style>
	.part {
		width: 50%;
		min-width: 14em;
		max-width: 0;
	}
</style>
