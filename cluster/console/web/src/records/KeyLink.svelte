<!-- @component A key, which leads to its state in a step if there is one. -->
<script lang="ts">
	import { view } from '../lib/view';

	const { key, step }: { key: string | undefined; step: string | undefined } = $props();

	const text = $derived(key === '' ? '""' : key);
</script>

{#if key !== undefined && step}
	<a href={view.to('state', { step, key })} title={key}><code>{text}</code></a>
{:else}
	<code title={key}>{text}</code>
{/if}

<style>
	code {
		white-space: inherit;
	}
</style>
