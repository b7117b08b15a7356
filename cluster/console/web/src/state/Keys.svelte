<!-- @component Some keys that have state in a step, a page at a time. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { call } from '../lib/api';
	import { identities } from '../lib/identities';
	import { poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Problem from '../parts/Problem.svelte';

	const { job, step }: { job: Job; step: string | undefined } = $props();

	const size = 24;
	let cursor = $state<string>();
	const page = poll(
		() => ({ cursor }),
		async ({ cursor }, signal) => {
			const keys: string[] = [];
			do {
				const request = { name: job.name, step, cursor, limit: size - keys.length };
				const response = await call('InspectService/ListStateKeys', request, { signal });
				keys.push(...(response.keys ?? []));
				cursor = response.cursor;
			} while (cursor && keys.length < size);
			return { keys, next: cursor };
		},
		{ every: ({ keys }) => (keys.length > 0 ? Infinity : 2000), keep: true },
	);
</script>

<Problem of={page} />
{#if page.data}
	<div class="row padded" role="group" aria-label="Some keys">
		{#if page.data.keys.length > 0}<span class="dim">Some keys</span>{/if}
		{const ids = $derived(identities(page.data.keys ?? []))}
		{#each page.data.keys as key, i (ids[i])}
			<a class="cut" href={view.with({ key })} aria-current={key === view.get('key')} title={key}>{key || '""'}</a>
		{:else}
			<span class="dim">{cursor ? 'There are no further keys.' : 'No key has state now.'}</span>
		{/each}
		{#if page.data.next || cursor}
			<button class="small" onclick={() => (cursor = page.data?.next)}>
				{page.data.next ? 'More keys' : 'First keys'}
			</button>
		{/if}
	</div>
{/if}

<style>
	div {
		gap: 6px;
	}

	a {
		max-width: 260px;
		padding: 0 8px;
		border-radius: 6px;
		background: var(--inset);
		color: inherit;
		font: 12px/24px var(--mono);
	}

	[aria-current='true'] {
		background: var(--accent);
		color: var(--on-accent);
	}
</style>
