<!-- @component The page of a job, with its tabs. -->
<script lang="ts">
	import { untrack } from 'svelte';
	import Checkpoints from '../checkpoints/Checkpoints.svelte';
	import type { Access } from '../lib/command';
	import { capital } from '../lib/format';
	import { address } from '../lib/page';
	import { badgeOf } from '../lib/verdict';
	import { tabs, view } from '../lib/view';
	import Overview from '../overview/Overview.svelte';
	import Frame from '../parts/Frame.svelte';
	import Records from '../records/Records.svelte';
	import State from '../state/State.svelte';
	import Timeline from '../timeline/Timeline.svelte';
	import ActionMenu from './ActionMenu.svelte';
	import { Job } from './job';

	const { name, access }: { name: string; access: Access } = $props();

	const job = untrack(() => new Job(name, access));
	const screens = { overview: Overview, timeline: Timeline, records: Records, state: State, checkpoints: Checkpoints };
	const Screen = $derived(screens[view.tab]);
	const verdict = $derived(badgeOf(job.present.error ? undefined : job.overview));
</script>

<svelte:head><title>{name} · {verdict.word} · Flyball</title></svelte:head>

<Frame {access} pulse={job.present} routes={job.isRunning ? './' : undefined}>
	{#snippet heading()}
		{#if !access.alone}<a class="dim" href={address('./')}>Cluster</a> <span class="dim">/</span>{/if}
		<h1 class="cut" title={name}>{name}</h1>
		{#if job.overview}<span class="pill {verdict.tone}" role="status">{verdict.word}</span>{/if}
	{/snippet}
	{#snippet navigation()}
		<nav aria-label="Screens">
			{#each tabs as tab (tab)}
				<a href={view.to(tab)} aria-current={tab === view.tab ? 'page' : undefined}>{capital(tab)}</a>
			{/each}
		</nav>
	{/snippet}
	{#snippet tools()}<ActionMenu {job} />{/snippet}
	{#if job.overview}<Screen {job} />{/if}
</Frame>

<style>
	nav {
		display: flex;
		flex: none;
		gap: 4px;
	}

	nav a {
		display: flex;
		align-items: center;
		margin-bottom: -1px;
		padding: 2px 10px 0;
		border-bottom: 2px solid transparent;
		color: var(--dim);
		font-weight: 500;
		text-decoration: none;
		white-space: nowrap;
	}

	nav a:hover,
	nav [aria-current] {
		color: var(--ink);
	}

	nav [aria-current] {
		border-color: var(--accent);
	}

	@media (max-width: 860px) {
		nav {
			order: 1;
			justify-content: space-between;
			gap: 0;
			width: 100%;
			height: 40px;
		}

		nav a {
			padding-inline: 4px;
		}
	}
</style>
