<!-- @component A share as a bar and a percentage. -->
<script lang="ts">
	import { percent, type Numeric } from '../lib/format';

	const { share, color = 'var(--accent)' }: { share: Numeric; color?: string } = $props();
</script>

<span class="meter">
	<span class="track"><span style:width={percent(share)} style:background={color}></span></span>
	<span class="figure">{percent(share)}</span>
</span>

<style>
	.meter {
		display: inline-flex;
		align-items: baseline;
		gap: 4px;
	}

	.track {
		display: flex;
		align-self: center;
		width: var(--meter, 56px);
		height: 5px;
		overflow: hidden;
		border-radius: 3px;
		background: var(--line);
	}

	.figure {
		width: 2.8em;
		text-align: right;
		white-space: nowrap;
	}
</style>
