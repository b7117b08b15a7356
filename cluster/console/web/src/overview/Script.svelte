<!-- @component The script of the job. Beside each line are the steps that it has made. -->
<script lang="ts">
	import type { Script } from '../job/script';
	import { num } from '../lib/format';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { PlanJson } from '../schema/node/v1/status_pb';

	const { script, plan }: { script: Script; plan: PlanJson | undefined } = $props();

	const stepsByLine = $derived.by(() => {
		const names: (string[] | undefined)[] = [];
		for (const { name = '', at } of plan?.steps ?? []) {
			if (at?.file === script.file) (names[num(at.line)] ??= []).push(name);
		}
		return names;
	});

	function showPanel() {
		scrollTo(0, 0);
	}
</script>

<Card title="Script" note={script.file}>
	<Scroll label="Lines of the script" height="560px">
		<ol>
			{#each script.lines as line, i (i)}
				{const steps = $derived(stepsByLine[i + 1] ?? [])}
				<li class={{ chosen: steps.some((step) => step === view.get('step')) }}>
					<span class="number dim">{i + 1}</span>
					<code>{line}</code>
					<span class="steps">
						{#each steps as step (step)}<a href={view.with({ step })} onclick={showPanel}>{step}</a>{/each}
					</span>
				</li>
			{/each}
		</ol>
	</Scroll>
</Card>

<style>
	ol {
		margin: 0;
		padding: 8px 0;
		border-top: 1px solid var(--line);
		font-size: 12px;
	}

	li {
		display: grid;
		grid-template-columns: 3em minmax(0, 1fr) fit-content(40%);
		align-items: baseline;
		gap: 12px;
		padding-right: 16px;
	}

	li:hover {
		background: var(--inset);
	}

	li.chosen {
		background: var(--accent-soft);
	}

	code {
		overflow-wrap: anywhere;
		white-space: pre-wrap;
		tab-size: 4;
	}

	.number {
		text-align: right;
		user-select: none;
	}

	.steps {
		display: flex;
		flex-wrap: wrap;
		justify-content: end;
		column-gap: 10px;
		overflow-wrap: anywhere;
		user-select: none;
	}
</style>
