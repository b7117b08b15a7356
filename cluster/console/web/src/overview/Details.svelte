<!-- @component How the job was started, and where it runs. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { quote } from '../lib/command';
	import { capital, count, dateTime } from '../lib/format';
	import Card from '../parts/Card.svelte';
	import Command from '../parts/Command.svelte';

	const { job }: { job: Job } = $props();

	const r = $derived(job.record ?? {});
	const plan = $derived(job.plan.data?.plan);
</script>

<Card title="Job">
	<div class="padded stack">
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
				<dd>{r.nodes.map((node) => (node === r.lead ? `${node} (leads)` : node)).join(', ')}</dd>
			{/if}
			{#each r.absences ?? [] as { node, reason }, i (i)}
				<dt>Without</dt>
				<dd>{node}: {reason}</dd>
			{/each}
			{#if r.arguments}
				<dt>Flags</dt>
				<dd><code>{r.arguments.map((flag) => quote(`-${flag}`)).join(' ')}</code></dd>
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
		{#if job.isOver && job.record?.state !== 'STATE_ENDED' && job.access.inspect && !job.access.alone}
			<p class="dim">To resume it:</p>
			<Command line={job.resubmission} />
		{/if}
	</div>
</Card>
