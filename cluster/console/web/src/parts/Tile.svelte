<!-- @component One main figure, with a note and a small chart. -->
<script lang="ts">
	import type { Snippet } from 'svelte';
	import type { Tone } from '../lib/verdict';

	interface Props {
		title: string;
		value: string;
		unit?: string;
		note: string;
		tone?: Tone;
		/** Where the reader learns more. */
		href?: string;
		children?: Snippet;
	}
	const { title, value, unit, note, tone, href, children }: Props = $props();
</script>

<li class="card {tone}" data-testid="tile">
	<h2>
		{#if href}<a {href}>{title}</a>{:else}{title}{/if}
	</h2>
	<p><strong>{value}</strong> <span class="dim">{unit}</span></p>
	<p class="note dim cut" title={note}>{note}</p>
	{@render children?.()}
</li>

<style>
	li {
		position: relative;
		flex: 1 1 160px;
		padding: 11px 16px;
	}

	li:has(a:hover) {
		border-color: var(--edge);
	}

	h2,
	a {
		color: var(--dim);
		font-weight: 500;
		text-decoration: none;
	}

	a::after {
		content: '';
		position: absolute;
		inset: 0;
	}

	strong {
		color: var(--tone, inherit);
		font-size: 24px;
		font-weight: 600;
		letter-spacing: -0.02em;
		line-height: 1.3;
	}

	span {
		white-space: nowrap;
	}

	.note {
		font-size: 12px;
	}
</style>
