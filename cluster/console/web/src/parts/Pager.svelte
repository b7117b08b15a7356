<!-- @component Turns the pages of a list that has more than one. -->
<script lang="ts">
	import { exact } from '../lib/format';

	let { offset = $bindable(), size, total }: { offset: number; size: number; total: number } = $props();
</script>

{#if total > size || offset > 0}
	<div class="row">
		<span class="dim">
			{exact(Math.min(offset + 1, total))}–{exact(Math.min(offset + size, total))} of {exact(total)}
		</span>
		<button class="small push" disabled={offset === 0} onclick={() => (offset = Math.max(0, offset - size))}>
			Previous
		</button>
		<button class="small" disabled={offset + size >= total} onclick={() => (offset += size)}>Next</button>
	</div>
{/if}

<style>
	div {
		padding: 8px 16px;
		border-top: 1px solid var(--line);
	}
</style>
