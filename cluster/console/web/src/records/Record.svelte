<!-- @component A record on one line, which opens to show all of it. -->
<script lang="ts">
	import Json from '../parts/Json.svelte';

	const { json, cut, note }: { json: string | undefined; cut: boolean | undefined; note?: string } = $props();

	let open = $state(false);
</script>

<details bind:open>
	<summary class="cut"><Json json={json?.slice(0, 300)} /></summary>
	{#if open}
		<pre><Json {json} indented /></pre>
		<p class="dim">{note} {cut ? 'Parts of it are left out.' : ''}</p>
	{/if}
</details>

<style>
	summary::marker {
		color: var(--edge);
	}

	pre {
		margin-block: 4px;
		padding: 8px 12px;
		border-radius: 6px;
		background: var(--inset);
		overflow-wrap: anywhere;
	}

	p {
		font-size: 12px;
		white-space: normal;
	}
</style>
