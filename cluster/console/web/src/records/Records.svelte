<!-- @component What passes a step, and what the steps have dropped. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { exact } from '../lib/format';
	import { view } from '../lib/view';
	import StepList from '../parts/StepList.svelte';
	import type { InspectableStepJson } from '../schema/node/v1/inspect_pb';
	import Dropped from './Dropped.svelte';
	import Inspectable from './Inspectable.svelte';
	import Tap from './Tap.svelte';

	const { job }: { job: Job } = $props();

	const showsDropped = $derived(view.get('show') === 'dropped');
	const dropped = $derived(job.overview?.tiles?.dropped);
</script>

<Inspectable {job} what="records">
	{#snippet children(steps: InspectableStepJson[])}
		{const name = $derived(view.get('step') ?? steps[0]?.name)}
		<div>
			<nav class="segments" aria-label="Kind of records">
				<a href={view.with({ show: undefined })} aria-current={!showsDropped}>Passing now</a>
				<a href={view.with({ show: 'dropped' })} aria-current={showsDropped}>
					Dropped {#if dropped}<span class="bad toned">{exact(dropped)}</span>{/if}
				</a>
			</nav>
		</div>
		{#if showsDropped}
			<Dropped {job} {steps} />
		{:else}
			<StepList
				steps={steps.map((s) => ({
					name: s.name ?? '',
					note: s.recordType,
					href: view.with({ step: s.name, ...(!s.tapByKey && { key: undefined }) }),
					isChosen: s.name === name,
				}))}
			>
				<Tap {job} step={steps.find((s) => s.name === name) ?? { name }} />
			</StepList>
		{/if}
	{/snippet}
</Inspectable>
