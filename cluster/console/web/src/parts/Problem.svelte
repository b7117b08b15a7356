<!-- @component Says that a request is slow, or why it fails and how old its data is. It also lists warnings. -->
<script lang="ts">
	import { now } from '../lib/clock';
	import { capital, duration } from '../lib/format';
	import type { Poll } from '../lib/poll.svelte';

	const { of, warnings = [] }: { of: Poll<unknown>; warnings?: string[] } = $props();
</script>

<!-- If the server does not answer at all, the header of the page says so for all its parts. -->
{#if of.error && (of.error.code || !of.data)}
	<p class="notice warn">
		{capital(of.error.message)}
		{#if of.data}(This is how it was {duration(Math.round((now() - of.received) / 1000))} ago.){/if}
	</p>
{:else if of.isLoading}
	<p class="empty loading">Loading…</p>
{/if}
{#each warnings as warning, i (i)}<p class="notice warn">{capital(warning)}</p>{/each}

<style>
	.loading {
		animation: wait 0.5s;
	}
</style>
