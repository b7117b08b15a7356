<!-- @component A vertex in detail: its steps, subtasks, hot keys, splits and partitions. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { percent, subtaskName } from '../lib/format';
	import { identities } from '../lib/identities';
	import { watch } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Meter from '../parts/Meter.svelte';
	import Problem from '../parts/Problem.svelte';
	import Partitions from './Partitions.svelte';
	import { labelOf, stepsOf, vertexOf } from './plan';
	import Splits from './Splits.svelte';
	import StepFacts from './StepFacts.svelte';
	import Subtasks from './Subtasks.svelte';

	const { job, step, isLive }: { job: Job; step: string; isLive: boolean } = $props();

	const plan = $derived(job.plan.data?.plan);
	const vertex = $derived(vertexOf(plan, step));
	const steps = $derived(stepsOf(plan, vertex));
	const first = $derived(steps[0]?.name);
	const details = watch('ConsoleService/GetVertex', () => (isLive ? { name: job.name, vertex: step } : undefined));
	const loads = $derived(details.data?.loads ?? []);
	const close = $derived(view.with({ step: undefined }));

	function onkeydown(event: KeyboardEvent) {
		if (event.key === 'Escape' && !document.querySelector('dialog, :popover-open')) view.go(close);
	}
</script>

<svelte:window {onkeydown} />

<aside class="card" aria-label="Step">
	<div class="head">
		<h2 class="cut" title={vertex?.name}>{labelOf(plan, vertex?.name) ?? step}</h2>
		<a class="button small push" href={view.to('timeline', { step: first })}>Timeline</a>
		<a class="button small" href={close}>Close</a>
	</div>
	<Problem of={details} />
	{#if plan && !vertex}<p class="empty">The flow has no such step.</p>{/if}

	<ol>
		{#each steps as s (s.name)}
			<StepFacts
				script={job.script}
				step={s}
				figures={details.data?.steps?.find(({ name }) => name === s.name)}
				canInspect={isLive && Boolean(job.access.records)}
			/>
		{/each}
	</ol>

	{#if isLive && vertex}
		{#if details.data?.hotKeys}
			<section>
				<h3>Hot keys <span class="dim">by their share of the records</span></h3>
				<table>
					<tbody>
						{const ids = $derived(identities(details.data.hotKeys.map(({ key }) => key)))}
						{#each details.data.hotKeys as { key, what, share, subtask }, i (ids[i])}
							<tr>
								<td class="wrap">
									{#if key && job.access.records}
										<a href={view.to('state', { step: first, key })}><code>{key}</code></a>
									{:else}
										{what}
									{/if}
								</td>
								<td class="number dim">in subtask {subtaskName('', subtask)}</td>
								<td class="number"><Meter {share} /></td>
							</tr>
						{/each}
					</tbody>
				</table>
			</section>
		{/if}
		{#if details.data?.grid && details.data.partitions}
			<section>
				<h3>Partitions <span class="dim">stronger color: more work in each tile</span></h3>
				<Partitions grid={details.data.grid} partitions={details.data.partitions} />
			</section>
		{/if}
		<section>
			<h3>Subtasks</h3>
			{#if loads.length > 1}
				<figure class="padded">
					<div class="strip" aria-hidden="true">
						{#each loads as load, i (i)}<span><span style:height={percent(load)}></span></span>{/each}
					</div>
					<figcaption class="dim">
						Busy from {percent(loads[0])} down to {percent(loads.at(-1))} of their time
					</figcaption>
				</figure>
			{/if}
			<Subtasks {job} vertex={step} />
		</section>
		{#each steps.filter((s) => s.source) as { name = '' } (name)}
			<section>
				<h3>Splits</h3>
				<Splits {job} step={name} />
			</section>
		{/each}
	{/if}
</aside>

<style>
	.head {
		display: flex;
		align-items: center;
		gap: 6px;
		min-height: 42px;
		padding: 6px 16px;
	}

	section {
		border-top: 1px solid var(--line);
	}

	h3 {
		padding: 10px 16px 6px;
	}

	h3 span,
	figcaption {
		font-size: 12px;
		font-weight: 400;
	}

	.strip {
		display: flex;
		gap: 2px;
		height: 28px;
		margin-bottom: 4px;
	}

	.strip > span {
		display: flex;
		flex: 1;
		max-width: 40px;
		align-items: end;
		overflow: hidden;
		border-radius: 2px;
		background: var(--inset);
	}

	.strip span span {
		flex: 1;
		background: var(--accent);
	}

	figure {
		padding-bottom: 4px;
	}

	@media (max-width: 1099px) {
		aside {
			position: fixed;
			z-index: 4;
			inset: auto 0 0;
			max-height: 70vh;
			overflow: auto;
			border-radius: 12px 12px 0 0;
			box-shadow: var(--shadow);
		}
	}
</style>
