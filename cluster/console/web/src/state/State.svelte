<!-- @component What a step holds for a key. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import StepList from '../parts/StepList.svelte';
	import Inspectable from '../records/Inspectable.svelte';
	import type { InspectableStepJson } from '../schema/node/v1/inspect_pb';
	import KeyState from './KeyState.svelte';
	import Keys from './Keys.svelte';

	const { job }: { job: Job } = $props();

	const key = $derived(view.get('key'));
	let typed = $derived(key ?? '');

	/** Returns the step of the view. A link may name a step without state, whose keys are those of a later one. */
	function chosen(steps: InspectableStepJson[]): InspectableStepJson | undefined {
		const name = view.get('step');
		if (name === undefined) return steps.find((s) => s.hasState);
		const step = steps.find((s) => s.name === name) ?? { name };
		return step.hasState ? step : (steps.find((s) => s.name === step.stateStep) ?? step);
	}

	function lookUp(event: SubmitEvent) {
		event.preventDefault();
		view.go(view.with({ key: typed }));
	}
</script>

<Inspectable {job} what="state">
	{#snippet children(steps: InspectableStepJson[])}
		{const step = $derived(chosen(steps))}
		{#if step}
			<StepList
				steps={steps
					.filter((s) => s.hasState)
					.map((s) => ({
						name: s.name ?? '',
						note: `by ${s.keyType}`,
						href: view.with({ step: s.name, ...(s.keyType !== step.keyType && { key: undefined }) }),
						isChosen: s === step,
					}))}
			>
				<Card title="State of {step.name}">
					{#snippet tools()}
						<form class="row" onsubmit={lookUp}>
							<input bind:value={typed} aria-label="Key" placeholder={step.keyExample ?? 'Key'} spellcheck="false" />
							<button class="primary">Look up</button>
						</form>
					{/snippet}
					{#key step.name}<Keys {job} step={step.name} />{/key}
				</Card>
				{#if key !== undefined}
					{#key `${step.name} ${key}`}
						<KeyState
							{job}
							step={step.name}
							{key}
							tap={[step, ...steps].find((s) => s.tapByKey && s.stateStep === step.name)?.name}
						/>
					{/key}
				{:else}
					<p class="empty">Type or choose a key to see its values, open windows and timers.</p>
				{/if}
			</StepList>
		{:else}
			<p class="card empty">No step of this flow has keyed state.</p>
		{/if}
	{/snippet}
</Inspectable>

<style>
	input {
		width: min(320px, 54vw);
	}
</style>
