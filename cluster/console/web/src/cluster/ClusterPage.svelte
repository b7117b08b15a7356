<!-- @component The page of a node: all jobs and all nodes of its cluster. -->
<script lang="ts">
	import type { Access } from '../lib/command';
	import { capital } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Frame from '../parts/Frame.svelte';
	import Jobs from './Jobs.svelte';
	import Nodes from './Nodes.svelte';

	const { access }: { access: Access } = $props();

	const cluster = watch('ConsoleService/GetCluster', () => ({}));
	const trouble = $derived(cluster.data?.trouble);
</script>

<svelte:head><title>Cluster · {access.name} · Flyball</title></svelte:head>

<Frame {access} pulse={cluster} routes="./">
	{#snippet heading()}
		<h1>Cluster</h1>
		{#if cluster.data && !cluster.error}
			<span class="pill {trouble ? 'bad' : 'good'}" role="status">{trouble ? 'Not ready' : 'Ready'}</span>
		{/if}
	{/snippet}
	{#snippet tools()}<span class="dim">as node {access.name} sees it</span>{/snippet}
	{#if cluster.data}
		{#if trouble}<p class="card notice bad">{capital(trouble)}</p>{/if}
		<Jobs {access} jobs={cluster.data.jobs ?? []} />
		<Nodes {access} nodes={cluster.data.nodes ?? []} />
	{/if}
</Frame>

<style>
	p {
		border-color: transparent;
		background: var(--tone-soft);
		white-space: pre-wrap;
	}
</style>
