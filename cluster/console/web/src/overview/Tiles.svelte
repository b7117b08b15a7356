<!-- @component The main figures, most with their last five minutes. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { age, amount, bytes, duration, exact, moment, none, num, rate } from '../lib/format';
	import { readHistory } from '../lib/history';
	import { poll } from '../lib/poll.svelte';
	import { toneOf } from '../lib/verdict';
	import { view } from '../lib/view';
	import Tile from '../parts/Tile.svelte';
	import type { OverviewJson } from '../schema/node/v1/console_pb';
	import { labelOf } from './plan';
	import Sparkline from './Sparkline.svelte';

	const { job, overview, at }: { job: Job; overview: OverviewJson; at: string | undefined } = $props();

	const series = ['read', 'lag', 'backlog', 'checkpoint_duration', 'memory', 'dropped'].map((name) => ({ name }));
	const history = poll(() => ({ name: job.name, series, to: at, lastNanos: '300000000000', points: 100 }), readHistory);
	const trend = (name: string) => history.data?.series(name)?.mean;

	const t = $derived(overview.tiles ?? {});
	const isMeasured = $derived(Boolean(overview.measuredSeconds));
	const timeline = $derived(view.to('timeline'));

	const throughput = $derived(
		isMeasured
			? {
					title: 'Throughput',
					value: amount(t.readPerSecond),
					unit: 'records/s',
					note:
						t.committedPerSecond === undefined
							? `${rate(t.writtenPerSecond)} written`
							: `${rate(t.committedPerSecond)} committed`,
				}
			: { title: 'Records read', value: amount(t.recordsRead), note: `${amount(t.recordsWritten)} written` },
	);

	// Returns the tone of the finding with one of some causes, unless it is only a note.
	function toneFor(...causes: string[]) {
		const tone = overview.findings?.filter((f) => causes.includes(f.cause ?? '')).map(toneOf)[0];
		return tone === 'quiet' ? undefined : tone;
	}

	const lag = $derived.by(() => {
		if (t.aheadSeconds) {
			return { value: duration(t.aheadSeconds), unit: 'ahead', note: `watermark at ${moment(t.watermark)}` };
		}
		if (t.lagRecords !== undefined) {
			const note = t.lagSeconds === undefined ? 'yet to be read' : `watermark ${duration(t.lagSeconds)} behind`;
			return { value: amount(t.lagRecords), unit: 'records', note };
		}
		if (t.sourceLagSeconds !== undefined) {
			const note = t.lagSeconds === undefined ? 'behind its source' : `watermark ${duration(t.lagSeconds)} behind`;
			return { value: duration(t.sourceLagSeconds), note };
		}
		const value = t.lagSeconds === undefined ? none : duration(t.lagSeconds);
		return { value, note: t.watermark ? `watermark at ${moment(t.watermark)}` : 'no watermark' };
	});

	// Latencies are those of results that have come through, so they say nothing of output that is stuck.
	const isStuck = $derived(num(t.uncommittedSeconds) >= 10 && !t.committedPerSecond);

	const latency = $derived.by(() => {
		if (isStuck) {
			return { value: duration(t.uncommittedSeconds), unit: 'so far', note: 'output waits for its commit' };
		}
		const [l, end] = t.commitLatency
			? [t.commitLatency, 'commit']
			: [t.latency, labelOf(job.plan.data?.plan, t.latency?.vertex)];
		if (!l || !end) {
			return { value: none, note: 'no recent results' };
		}
		return {
			value: duration(l.p99Seconds),
			unit: 'p99',
			note: `p50 ${duration(l.p50Seconds)}, from arrival to ${end}`,
		};
	});

	const checkpoint = $derived.by(() => {
		if (t.checkpointAgeSeconds === undefined) {
			return { value: none, note: overview.planVersion ? 'none yet' : 'see Checkpoints' };
		}
		const took = t.checkpointDurationSeconds ? `was durable after ${duration(t.checkpointDurationSeconds)}` : '';
		const note = [t.checkpoint && `#${t.checkpoint}`, took].filter(Boolean).join(' ');
		return { value: age(t.checkpointAgeSeconds), unit: 'ago', note };
	});

	const limits: Record<string, string> = { memory: 'State', pinned: 'State kept in memory', spill: 'State on disk' };

	// State has only a part of the memory, so its limit is the one that ends a job.
	const memory = $derived.by(() => {
		const value = t.memoryBytes ? bytes(t.memoryBytes) : none;
		const unit = t.memoryBoundBytes && `of ${bytes(t.memoryBoundBytes)}`;
		const { room } = t;
		if (room && num(room.used) > 0) {
			return {
				title: `${limits[room.limit ?? ''] ?? 'State'}${room.host ? ` of ${room.host}` : ''}`,
				value: bytes(room.used),
				unit: `of ${bytes(num(room.used) + num(room.free))}`,
				note: `memory: ${value} ${unit ?? ''}`,
			};
		}
		const note = `${bytes(t.stateBytes)} of state${t.spilledBytes ? `, ${bytes(t.spilledBytes)} on disk` : ''}`;
		return { title: 'Memory', value, unit, note };
	});

	// The count ends with the job's leader.
	const knowsDrops = $derived(Boolean(overview.planVersion ?? t.dropped));
	const drops = $derived(t.drops?.map((d) => `${exact(d.value)} ${d.name} in ${d.step}`).join(', '));
</script>

<ul class="tiles">
	<Tile {...throughput} href={timeline}><Sparkline values={trend('read')} /></Tile>
	<Tile title="Lag" {...lag} tone={toneFor('watermark', 'future')} href={timeline}>
		<Sparkline values={trend(t.lagRecords === undefined ? 'lag' : 'backlog')} />
	</Tile>
	{#if isStuck || (t.commitLatency ?? t.latency)}<Tile title="Latency" {...latency} />{/if}
	<Tile title="Checkpoint" {...checkpoint} href={view.to('checkpoints')}>
		<Sparkline values={trend('checkpoint_duration')} />
	</Tile>
	<Tile {...memory} tone={toneFor('limit')} href={timeline}><Sparkline values={trend('memory')} /></Tile>
	<Tile
		title="Dropped"
		value={knowsDrops ? exact(t.dropped) : none}
		unit={knowsDrops ? (num(t.dropped) === 1 ? 'record' : 'records') : undefined}
		note={drops ?? 'late, unreadable or refused'}
		tone={t.dropped && toneFor('dropped', 'all dropped', 'future') ? 'bad' : undefined}
		href={view.to('records', { show: 'dropped' })}
	>
		<Sparkline values={trend('dropped')} />
	</Tile>
</ul>
