<!-- @component The savepoints and checkpoints from which the job can resume. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { bytes, moment } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';

	const { job }: { job: Job } = $props();

	const stored = watch('AdminService/ListCheckpoints', () => ({ name: job.name }), { every: 2000 });
</script>

<Card title="Stored" note="the job can resume from these">
	<Problem of={stored} warnings={stored.data?.warnings} />
	{#if stored.data?.checkpoints}
		<Scroll label="List of stored checkpoints" height="240px">
			<table>
				<thead><tr><th>Number</th><th>Complete</th><th class="number">Size</th></tr></thead>
				<tbody>
					{#each stored.data.checkpoints as c (c.id)}
						<tr data-testid="stored">
							<th scope="row" class="wrap">
								#{c.id}
								{#if c.savepoint}<span class="pill quiet">savepoint</span> {c.label}{/if}
								{#if c.final}<span class="pill quiet" title="Nothing is left to do.">final</span>{/if}
							</th>
							<td class="dim">{moment(c.completed)}</td>
							<td class="number">{bytes(c.bytes)}</td>
						</tr>
					{/each}
				</tbody>
			</table>
		</Scroll>
	{:else if stored.data}
		<p class="empty">No checkpoint is stored.</p>
	{/if}
</Card>
