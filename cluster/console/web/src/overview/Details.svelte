<!-- @component How the job was started, and where it runs. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { quote } from '../lib/command';
	import { capital, count, dateTime } from '../lib/format';
	import Card from '../parts/Card.svelte';

	const { job }: { job: Job } = $props();

	const r = $derived(job.record ?? {});
	const plan = $derived(job.plan.data?.plan);
</script>

<Card title="Job">
	<div class="padded">
		<dl class="facts">
			<dt>Flow</dt>
			<dd>{r.flow}{plan?.guarantee ? `, ${plan.guarantee}` : ''}</dd>
			{#if r.submitted}
				<dt>Started</dt>
				<dd>
					{dateTime(r.submitted)}{job.overview?.restarts ? `, ${count(job.overview.restarts, 'restart')} since` : ''}
				</dd>
			{/if}
			{#if r.ended}
				<dt>Ended</dt>
				<dd>{dateTime(r.ended)}</dd>
			{/if}
			{#if !job.access.alone && r.nodes}
				<dt>Nodes</dt>
				<dd>{r.nodes.map((node) => (node === r.lead && !job.isOver ? `${node} (leads)` : node)).join(', ')}</dd>
			{/if}
			{#each r.absences ?? [] as { node, reason }, i (i)}
				<dt>Without</dt>
				<dd>{node}: {reason}</dd>
			{/each}
			{#if job.flags.length > 0}
				<dt>Flags</dt>
				<dd>
					{#each job.flags as flag, i (i)}<code class="flag">{`${quote(`-${flag}`)} `}</code>{/each}
				</dd>
			{/if}
			{#if r.directory}
				<dt>Directory</dt>
				<dd><code>{r.directory}</code></dd>
			{/if}
			{#if r.build}
				<dt>Build</dt>
				<dd><code>{r.build}</code></dd>
			{/if}
			{#each plan?.warnings ?? [] as { step, text }, i (i)}
				<dt>Warning</dt>
				<dd class="warn toned">{step ? `${step}: ${text}` : capital(text)}</dd>
			{/each}
		</dl>
	</div>
</Card>

<style>
	.flag {
		display: inline-block;
	}
</style>
