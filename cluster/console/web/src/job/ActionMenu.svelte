<!-- @component The menu of the actions on a job. -->
<script lang="ts">
	import type { Action } from '../parts/action';
	import ActionDialog from '../parts/ActionDialog.svelte';
	import { actionsOn } from './actions';
	import type { Job } from './job';

	const { job }: { job: Job } = $props();

	const actions = $derived(job.overview ? actionsOn(job) : []);
	let chosen = $state.raw<Action>();
	let opener = $state<HTMLButtonElement>();
	let menu = $state<HTMLElement>();

	function place() {
		if (!opener || !menu) return;
		const { bottom, right } = opener.getBoundingClientRect();
		menu.style.inset = `${bottom + 6}px ${document.documentElement.clientWidth - right}px auto auto`;
	}

	function choose(action: Action) {
		menu?.hidePopover();
		chosen = action;
	}
</script>

{#if actions.length > 0}
	<button bind:this={opener} popovertarget="actions">
		Actions
		<svg width="10" height="6" aria-hidden="true"><path d="M1 1l4 4 4-4" /></svg>
	</button>
	<div bind:this={menu} id="actions" popover="auto" onbeforetoggle={place}>
		{#each actions as action (action.title)}
			<button class={{ grave: action.isGrave }} onclick={() => choose(action)}>{action.title}…</button>
		{/each}
	</div>
{/if}
{#if chosen}
	<ActionDialog action={chosen} subject="job {job.name}" access={job.access} onclose={() => (chosen = undefined)} />
{/if}

<style>
	path {
		fill: none;
		stroke: currentColor;
		stroke-width: 1.5;
	}

	div {
		width: 190px;
		margin: 0;
		padding: 4px;
		border: 1px solid var(--line);
		border-radius: 8px;
		background: var(--card);
		box-shadow: var(--shadow);
		color: inherit;
	}

	div button {
		display: flex;
		width: 100%;
		border: 0;
		font-weight: 400;
	}

	.grave {
		color: var(--bad);
	}
</style>
