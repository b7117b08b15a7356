<!-- @component A section with a heading. -->
<script lang="ts">
	import type { Snippet } from 'svelte';

	const { title, note, tools, children }: { title: string; note?: string; tools?: Snippet; children: Snippet } =
		$props();
</script>

<section class="card" aria-label={title}>
	<div class="row head">
		<h2>{title}</h2>
		{#if note}<span class="dim">{note}</span>{/if}
		{#if tools}<div class="row push">{@render tools()}</div>{/if}
	</div>
	{@render children()}
</section>

<style>
	.head {
		min-height: 42px;
		padding: 8px 16px;
	}
</style>
