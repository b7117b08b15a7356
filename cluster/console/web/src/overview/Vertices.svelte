<!-- @component The figures of all vertices. -->
<script lang="ts">
	import { amount, bytes, exact, moment, none, num } from '../lib/format';
	import { view } from '../lib/view';
	import Meter from '../parts/Meter.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { OverviewJson } from '../schema/node/v1/console_pb';
	import type { PlanJson } from '../schema/node/v1/status_pb';
	import { labelOf, stepsOf, vertexOf } from './plan';

	const { overview, plan }: { overview: OverviewJson; plan: PlanJson | undefined } = $props();

	const selected = $derived(vertexOf(plan, view.get('step'))?.name);
	const firstStep = (name = '') =>
		stepsOf(
			plan,
			plan?.vertices?.find((v) => v.name === name),
		)[0]?.name ?? name;
</script>

<Scroll label="Figures of the steps">
	<table>
		<thead>
			<tr>
				<th>Steps</th>
				<th class="number">Subtasks</th>
				<th class="number">In/s</th>
				<th class="number">Out/s</th>
				<th class="number">Busy</th>
				<th class="number">Blocked</th>
				<th class="number">State</th>
				<th class="number">Dropped</th>
				<th class="number">Watermark</th>
			</tr>
		</thead>
		<tbody>
			{#each overview.vertices ?? [] as v (v.name)}
				<tr class={{ selected: v.name === selected }}>
					<th scope="row" class="cut">
						<a href={view.with({ step: firstStep(v.name) })} title={v.name}>{labelOf(plan, v.name)}</a>
					</th>
					<td class="number">{v.parallelism}</td>
					<td class="number">{amount(v.inPerSecond)}</td>
					<td class="number">{amount(v.outPerSecond)}</td>
					<td class="number"><Meter share={v.busy} /></td>
					<td class="number"><Meter share={v.blocked} color="var(--edge)" /></td>
					<td class="number">{v.entries ? bytes(num(v.stateBytes) + num(v.spilledBytes)) : none}</td>
					<td class={['number toned', { bad: v.dropped }]}>{v.dropped ? exact(v.dropped) : none}</td>
					<td class="number">{v.ended ? 'ended' : moment(v.watermark)}</td>
				</tr>
			{/each}
		</tbody>
	</table>
</Scroll>

<style>
	table {
		--tone: initial;
	}

	tbody th {
		max-width: 18em;
	}
</style>
