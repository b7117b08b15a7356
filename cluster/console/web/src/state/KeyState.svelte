<!-- @component All tables of a step for one key. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { moment, num, shorten, subtaskName } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Table from './Table.svelte';

	interface Props {
		job: Job;
		step: string | undefined;
		key: string;
		/** A step whose records have this key. */
		tap: string | undefined;
	}
	const { job, step, key, tap }: Props = $props();

	const request = $derived({ name: job.name, step, key, limit: 20 });
	const isTimers = ({ name }: { name?: string }) => Number(name?.startsWith('timers/'));
	const held = watch('InspectService/GetState', () => request);
</script>

<Card title="Key {shorten(held.data?.key ?? key, 80)}">
	{#snippet tools()}
		{#if tap}<a class="button" href={view.to('records', { step: tap, key })}>Records of this key</a>{/if}
	{/snippet}
	<Problem of={held} />
	{#if held.data}
		{const { keyGroup, subtask, node, watermark, tables = [] } = $derived(held.data)}
		<p class="padded dim">
			Key group {num(keyGroup)}, held by {subtaskName(step, subtask)}{node ? ` on ${node}` : ''}{watermark
				? `, whose watermark is at ${moment(watermark)}`
				: ''}. This is live state, which may not be committed yet.
		</p>
		{#each tables.toSorted((a, b) => isTimers(a) - isTimers(b)) as table (table.name)}<Table
				{request}
				first={table}
			/>{/each}
	{/if}
</Card>
