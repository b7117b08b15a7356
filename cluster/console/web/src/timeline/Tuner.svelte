<!-- @component The tuner's measurements, knobs, steps and trials. It shows nothing if the tuner has never been on. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { amount, count, duration, moment, num, percent, unix, type Numeric } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { TunerStatus_PointJson } from '../schema/node/v1/stats_pb';
	import { secondSteps, type Axis, type Line, type Scale } from './chart';
	import Chart from './Chart.svelte';

	const { job }: { job: Job } = $props();

	const status = watch('ConsoleService/GetTuner', () => ({ name: job.name }), { every: 2000 });
	const tuner = $derived(status.data?.tuner);
	const trace = $derived(tuner?.trace ?? []);

	const axis: Axis = $derived.by(() => {
		const times = trace.map(({ at }) => unix(at));
		const marks = (tuner?.steps ?? []).map(({ at }) => ({ time: unix(at), color: '--good' }));
		return { from: times[0] ?? 0, to: times.at(-1) ?? 0, times, marks, gaps: [] };
	});

	const panels: { title: string; scale: Scale; value: (point: TunerStatus_PointJson) => number }[] = [
		{ title: 'Cost, of the first', scale: { format: percent }, value: (p) => num(p.cost) / (num(trace[0]?.cost) || 1) },
		{ title: 'Latency', scale: { format: duration, steps: secondSteps }, value: (p) => num(p.latency) },
		{ title: 'Records a second', scale: { format: amount }, value: (p) => num(p.rate) },
	];

	function linesOf(value: (point: TunerStatus_PointJson) => number): Line[] {
		return [
			{ label: 'accepted', color: '--accent', shape: 'joined', values: trace.map((p) => (p.trial ? null : value(p))) },
			{ label: 'trial', color: '--dim', shape: 'dots', values: trace.map((p) => (p.trial ? value(p) : null)) },
		];
	}

	type Settings = Record<string, Numeric>;
	function changes(from: Settings = {}, to: Settings = {}): string {
		const text = (knob: string, value: Numeric) => (knob === 'parallelism' ? amount(value) : duration(value));
		return Object.keys(to)
			.filter((knob) => from[knob] !== to[knob])
			.map((knob) => `${knob} ${text(knob, from[knob])} → ${text(knob, to[knob])}`)
			.join(', ');
	}

	const trials = $derived(
		[
			...(tuner?.steps ?? []).map(({ at, from, to, reason, gain, undone }) => {
				const outcome = undone ? 'undone' : num(gain) > 0 ? `saves ${percent(gain)}` : 'accepted';
				return { at, change: changes(from, to), outcome, tone: undone ? 'quiet' : 'good', why: reason };
			}),
			...(tuner?.rejections ?? []).map(({ at, from, to, outcome, why }) => {
				return { at, change: changes(from, to), outcome, tone: 'quiet', why };
			}),
		].sort((a, b) => unix(b.at) - unix(a.at)),
	);
	let hovered = $state<number>();
</script>

{#if tuner}
	<Card title="Tuner" note={[tuner.mode, tuner.doing].filter(Boolean).join(': ')}>
		{#snippet tools()}
			<span class="dim">{count(tuner.counts?.trials, 'trial')}, {num(tuner.counts?.accepted)} accepted</span>
		{/snippet}
		<Problem of={status} />
		{#if tuner.advice}<p class="padded"><strong>Advice:</strong> {tuner.advice}</p>{/if}
		{#if trace.length >= 2}
			{#each panels as { title, scale, value }, i (title)}
				<Chart
					{title}
					{scale}
					lines={linesOf(value)}
					{axis}
					group="tuner"
					hasTimes={i === panels.length - 1}
					bind:hovered
				/>
			{/each}
		{/if}
		<div class="columns">
			<Scroll label="Knobs">
				<table>
					<thead><tr><th>Knob</th><th>At the start</th><th>Accepted</th><th>Now</th><th>Not tuned</th></tr></thead>
					<tbody>
						{#each tuner.knobs ?? [] as knob (knob.name)}
							<tr>
								<th scope="row">{knob.name}</th>
								<td>{knob.start}</td>
								<td>{knob.accepted}</td>
								<td>{knob.now}</td>
								<td class="wrap dim">{knob.fixed}</td>
							</tr>
						{/each}
					</tbody>
				</table>
			</Scroll>
			{#if trials.length > 0}
				<Scroll label="Steps and trials" height="300px">
					<table>
						<thead><tr><th>Time</th><th>Outcome</th><th>Change</th></tr></thead>
						<tbody>
							{#each trials as { at, change, outcome, tone, why }, i (trials.length - i)}
								<tr>
									<td class="dim">{moment(at)}</td>
									<td><span class="pill {tone}">{outcome}</span></td>
									<td class="wrap">{change} <span class="dim">({why})</span></td>
								</tr>
							{/each}
						</tbody>
					</table>
				</Scroll>
			{/if}
		</div>
	</Card>
{/if}

<style>
	.columns {
		border-top: 1px solid var(--line);
	}
</style>
