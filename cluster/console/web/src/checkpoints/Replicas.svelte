<!-- @component Where the copies of the job's state are, and how far behind each is. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { capital, none } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { StateCopyJson } from '../schema/node/v1/replication_pb';
	import { detailsOf, partsOf, placeOf, statusOf } from './copies';

	const { job }: { job: Job } = $props();

	const answer = watch('NodeService/GetJob', () => ({ name: job.name, replication: true }), { every: 3000 });
	// An old answer would call copies up to date that may no longer be.
	const replication = $derived(answer.error ? undefined : answer.data?.replication);
	const parts = $derived(partsOf(replication?.copies ?? []));
</script>

{#snippet describe(copy: StateCopyJson)}
	{const { word, tone } = $derived(statusOf(copy))}
	<div data-testid="copy">
		<span class="pill {tone}">{word}</span>
		<strong>{placeOf(copy)}</strong>
		<span class="dim">{detailsOf(copy)}</span>
	</div>
{/snippet}

<Card title="Replicas" note="the copies of each node’s state">
	{#if answer.error && answer.data}
		<p class="empty">{capital(answer.error.message)}</p>
	{:else}
		<Problem of={answer} />
	{/if}
	{#if parts.length > 0}
		<Scroll label="List of replicas" height="320px">
			<table>
				<thead><tr><th>State of</th><th>Original</th><th>Replicas</th></tr></thead>
				<tbody>
					{#each parts as { store, owner, original, replicas } (store)}
						<tr data-testid="part">
							<th scope="row"><strong>{owner}</strong></th>
							<td class="wrap">
								{#if original}{@render describe(original)}{:else}{none}{/if}
							</td>
							<td class="wrap">
								{#each replicas as replica, i (i)}{@render describe(replica)}{:else}{none}{/each}
							</td>
						</tr>
					{/each}
				</tbody>
			</table>
		</Scroll>
	{/if}
	{#each replication?.notes ?? [] as note (note)}<p class="note dim">{capital(note)}.</p>{/each}
</Card>

<style>
	table {
		table-layout: fixed;
		min-width: 560px;
	}

	thead th:first-child {
		width: 20%;
	}

	tbody th {
		overflow-wrap: anywhere;
		white-space: normal;
	}

	strong {
		font-weight: 600;
	}

	div + div {
		margin-top: 4px;
	}

	.note {
		padding: 8px 16px;
	}
</style>
