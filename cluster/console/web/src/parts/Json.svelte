<!-- @component A record or a value, in color. -->
<script lang="ts">
	import { tokens } from '../lib/json';

	const { json = '', indented = false }: { json?: string; indented?: boolean } = $props();
</script>

<code>
	{#each tokens(json, indented) as { kind, text }, i (i)}<span class={kind}>{text}</span>{/each}
</code>

<style>
	code {
		white-space: inherit;
	}

	.name,
	.mark {
		color: var(--dim);
	}

	.literal {
		color: var(--accent);
	}
</style>
