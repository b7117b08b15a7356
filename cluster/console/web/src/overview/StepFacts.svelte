<!-- @component One step of a vertex: its place in the code, and what it counts, measures, keeps and waits for. -->
<script lang="ts">
	import type { Script } from '../job/script';
	import { amount, bytes, count, exact, nanos, num, percent } from '../lib/format';
	import { view } from '../lib/view';
	import type { GetVertexResponse_StepJson } from '../schema/node/v1/console_pb';
	import type { Plan_StepJson } from '../schema/node/v1/status_pb';

	interface Props {
		step: Plan_StepJson;
		figures: GetVertexResponse_StepJson | undefined;
		canInspect: boolean;
		script: Script | undefined;
	}
	const { step, figures, canInspect, script }: Props = $props();

	const types = $derived(step.outputs?.join(', '));
	const line = $derived(step.at?.file === script?.file ? script?.lines[num(step.at?.line) - 1]?.trim() : undefined);
</script>

<li>
	<div class="row">
		<strong>{step.name}</strong>
		<span class="dim">{step.kind}</span>
		<span class="push"></span>
		{#if canInspect}
			<a href={view.to('records', { step: step.name })} aria-label="Records of {step.name}">Records</a>
			{#if figures?.states}<a href={view.to('state', { step: step.name })} aria-label="State of {step.name}">
					State
				</a>{/if}
		{/if}
	</div>
	<div class="row dim small">
		{#if step.at?.file}
			<code title="{step.at.file}:{step.at.line}">{step.at.file.split('/').slice(-2).join('/')}:{step.at.line}</code>
		{/if}
		{#if line}<code class="cut type" title={line}>{line}</code>{:else if types}<code class="cut type" title={types}>
				→ {types}
			</code>{/if}
		{#if figures}<span class="push">{percent(figures.share)} of the work</span>{/if}
	</div>
	{#each figures?.waits ?? [] as wait, i (i)}
		<p class="toned {wait.normal ? 'quiet' : 'warn'}">
			Has waited {nanos(wait.lastedNanos)} for {wait.for}{wait.host ? ` on ${wait.host}` : ''}
		</p>
	{/each}
	<dl class="facts small">
		{#each figures?.states ?? [] as s, i (i)}
			<dt>state {s.name}</dt>
			<dd>
				{count(s.entries, 'entry', 'entries')}, {bytes(num(s.memory) + num(s.index))}
				{#if s.disk}and {bytes(s.disk)} on disk{/if}
			</dd>
		{/each}
		{#each figures?.counters ?? [] as { name, value }, i (i)}
			<dt>{name}</dt>
			<dd>{exact(value)}</dd>
		{/each}
		{#each figures?.gauges ?? [] as { name, value }, i (i)}
			<dt>{name}</dt>
			<dd>{amount(value)}</dd>
		{/each}
	</dl>
</li>

<style>
	li {
		padding: 8px 16px;
		border-top: 1px solid var(--line);
	}

	strong {
		font-weight: 550;
	}

	.small {
		row-gap: 0;
		font-size: 12px;
	}

	code {
		font-size: 11px;
	}

	.type {
		flex: 1 1 4em;
	}
</style>
