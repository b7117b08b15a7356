<!-- @component The nodes of the cluster. -->
<script lang="ts">
	import { call } from '../lib/api';
	import { now } from '../lib/clock';
	import { commandLine, type Access } from '../lib/command';
	import { amount, bytes, capital, date, duration, exact, none, num, unix } from '../lib/format';
	import type { Tone } from '../lib/verdict';
	import type { Action } from '../parts/action';
	import ActionDialog from '../parts/ActionDialog.svelte';
	import Card from '../parts/Card.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { GetClusterResponse_NodeSummaryJson } from '../schema/node/v1/console_pb';
	import type { NodeJson } from '../schema/node/v1/node_pb';

	const { access, nodes }: { access: Access; nodes: GetClusterResponse_NodeSummaryJson[] } = $props();

	const sorted = $derived(
		nodes.toSorted((a, b) => (a.node?.name ?? '').localeCompare(b.node?.name ?? '', 'en', { numeric: true })),
	);
	const ownBuild = $derived(nodes[0]?.node?.build);
	const away = $derived(nodes.filter(({ node }) => !node?.connected).length);
	let chosen = $state.raw<NodeJson>();

	function statusOf(node: NodeJson): { word: string; tone: Tone; note?: string } {
		if (!node.connected) return { word: 'Away', tone: 'bad', note: node.reason };
		if (node.drainProgress) return { word: 'Draining', tone: 'warn', note: node.drainProgress };
		if (node.draining) return { word: 'Drained', tone: 'quiet' };
		return { word: 'Connected', tone: node.reason ? 'warn' : 'good', note: node.reason };
	}

	function drain({ name = '', draining: undo }: NodeJson): Action {
		return {
			title: undo ? 'Undo the drain' : 'Drain',
			effect: undo
				? 'Lets jobs use the node again.'
				: 'Moves its tasks, leaderships, replicas and vote to other nodes while the jobs go on. It can then be stopped.',
			command: () => commandLine(access, undo ? ['drain', '-undo'] : ['drain'], [name]),
			async run() {
				const { warnings = [] } = await call('ScaleService/DrainNode', { name, undo });
				return [undo ? `Node ${name} takes work again.` : `Node ${name} is drained.`, ...warnings.map(capital)].join(
					' ',
				);
			},
		};
	}
</script>

<Card title="Nodes" note="{nodes.length - away} of {nodes.length} connected">
	<Scroll label="List of nodes">
		<table>
			<thead>
				<tr>
					<th>Node</th>
					<th>Status</th>
					<th>Raft</th>
					<th>Leads</th>
					<th class="number">Tasks</th>
					<th class="number">Free CPUs</th>
					<th class="number">Memory of jobs</th>
					<th class="number">Free disk</th>
					<th class="number">Up for</th>
					<th>Build</th>
					<th><span class="unseen">Action</span></th>
				</tr>
			</thead>
			<tbody>
				{#each sorted as { node = { }, tasks, leads } (node.name)}
					{const { word, tone, note } = $derived(statusOf(node))}
					<tr data-testid="node">
						<th scope="row"><strong>{node.name}</strong> <span class="dim">{node.address}</span></th>
						<td class={{ wrap: note }}><span class="pill {tone}">{word}</span> {note}</td>
						<td>{node.leads ? 'leader' : node.server ? 'voter' : none}</td>
						<td class="cut leads" title={leads?.join(', ')}>{leads?.join(', ') ?? none}</td>
						<td class="number">{exact(tasks)}</td>
						<td class="number">
							{node.processors ? `${num(node.freeProcessors).toFixed(1)} of ${amount(node.processors)}` : none}
						</td>
						<td class="number">
							{node.started ? bytes(node.usedMemory) : none}{node.memory ? ` of ${bytes(node.memory)}` : ''}
						</td>
						<td class="number">{node.freeDisk ? bytes(node.freeDisk) : none}</td>
						<td class="number" title={date(node.started)}>
							{node.started ? duration(Math.round(now() / 1000 - unix(node.started))) : none}
						</td>
						<td class={['toned', { warn: node.build !== ownBuild }]} title={node.release}>
							<code>{node.build?.slice(0, 8) ?? none}</code>
						</td>
						<td class="number">
							{#if node.connected}
								<button class="small" onclick={() => (chosen = node)}>
									{node.draining ? 'Undo the drain' : 'Drain'}…
								</button>
							{/if}
						</td>
					</tr>
				{/each}
			</tbody>
		</table>
	</Scroll>
</Card>
{#if chosen}
	<ActionDialog action={drain(chosen)} subject="node {chosen.name}" {access} onclose={() => (chosen = undefined)} />
{/if}

<style>
	tbody :is(th, td) {
		padding-block: 8px;
	}

	strong {
		margin-right: 4px;
		font-weight: 600;
	}

	.leads {
		max-width: 16em;
	}

	code {
		white-space: inherit;
	}
</style>
