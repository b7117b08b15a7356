<!-- @component Gives its content the steps that can be inspected, or says why there are none. -->
<script lang="ts">
	import type { Snippet } from 'svelte';
	import type { Job } from '../job/job';
	import { call } from '../lib/api';
	import { capital } from '../lib/format';
	import { poll } from '../lib/poll.svelte';
	import Problem from '../parts/Problem.svelte';
	import type { InspectableStepJson } from '../schema/node/v1/inspect_pb';

	const { job, what, children }: { job: Job; what: string; children: Snippet<[InspectableStepJson[]]> } = $props();

	const list = poll(
		() => (job.access.records && !job.isOver ? { plan: job.plan.data?.plan?.fingerprint } : undefined),
		(_, signal) => call('InspectService/ListInspectable', { name: job.name }, { signal }),
		{ every: Infinity, keep: true },
	);
</script>

{#if !job.access.records}
	<div class="card empty">
		<h2>You may not see {what}</h2>
		<p>{capital(job.access.whyNoRecords)}</p>
	</div>
{:else if job.isOver}
	<div class="card empty">
		<h2>The job does not run</h2>
		<p>Only a running job shows {what} here.</p>
	</div>
{:else if list.data}
	{@render children(list.data.steps ?? [])}
{:else}
	<Problem of={list} />
{/if}

<style>
	div {
		padding-block: 64px;
	}

	h2 {
		color: var(--ink);
		font-size: 15px;
	}
</style>
