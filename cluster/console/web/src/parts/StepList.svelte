<!-- @component A list of steps from which the reader chooses one, beside what is shown of it. -->
<script lang="ts">
	import { identities } from '../lib/identities';

	import type { Snippet } from 'svelte';

	interface Props {
		steps: { name: string; note: string | undefined; href: string; isChosen: boolean }[];
		children: Snippet;
	}
	const { steps, children }: Props = $props();
</script>

<div class="beside">
	<nav class="card" aria-label="Steps">
		{const ids = $derived(identities(steps.map(({ name }) => name)))}
		{#each steps as { name, note, href, isChosen }, i (ids[i])}
			<a {href} aria-current={isChosen}>
				<span class="cut" title={name}>{name}</span>
				{#if note}<code class="dim cut" title={note}>{note}</code>{/if}
			</a>
		{/each}
	</nav>
	<div class="stack">{@render children()}</div>
</div>

<style>
	.beside {
		display: grid;
		grid-template-columns: 230px minmax(0, 1fr);
		align-items: start;
		gap: var(--gap);
	}

	nav {
		max-height: calc(100vh - 160px);
		overflow: auto;
		padding: 6px;
	}

	a {
		display: grid;
		padding: 5px 10px;
		border-radius: 6px;
		color: inherit;
		font-weight: 500;
		text-decoration: none;
	}

	a:hover {
		background: var(--inset);
	}

	a[aria-current='true'] {
		background: var(--accent-soft);
		color: var(--accent);
	}

	code {
		font-size: 11px;
	}

	@media (max-width: 860px) {
		.beside {
			grid-template-columns: minmax(0, 1fr);
		}

		nav {
			display: flex;
		}

		a {
			flex: none;
			max-width: 160px;
		}
	}
</style>
